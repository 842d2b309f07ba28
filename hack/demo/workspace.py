"""Files of the demo for the user in build/demo: commands for PATH, a kubeconfig for both clusters, and the manifest to edit."""

import base64
import json
import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml

from sealab import plane
from sealab.gobuild import binary

ROOT = Path(__file__).resolve().parent.parent.parent
HERE = ROOT / "build" / "demo"
MANIFEST = HERE / "cluster.yaml"
KUBECONFIG = HERE / "kubeconfig"
MANAGEMENT = "management"
"""Context of the management plane. The new cluster's context has the cluster's name."""
MIRROR = "SEALCLUSTER_MIRROR"

ENV = """\
# Shell environment of the demo. Load it with: . build/demo/env
export PATH={bin}:$PATH KUBECONFIG={kubeconfig} SEALCLUSTER_MIRROR={mirror} DEMO_MIRROR={mirror}
export NO_PROXY={direct} no_proxy={direct}
"""


def forget_former_mirror() -> None:
    """Takes the mirror setting out of the environment if an earlier demo's `env` has put it there. That mirror is gone."""
    if MIRROR in os.environ and os.environ[MIRROR] == os.environ.get("DEMO_MIRROR"):
        del os.environ[MIRROR]


def bypass_proxy(*addresses: str) -> None:
    """Lets this process and its children reach loopback and these addresses directly. The user's HTTP proxy cannot reach the lab."""
    listed = (os.environ.get("no_proxy") or os.environ.get("NO_PROXY", "")).split(",")
    if listed != ["*"]:  # Python knows the asterisk only if it stands alone
        listed += ["127.0.0.1", *addresses]
    os.environ["no_proxy"] = os.environ["NO_PROXY"] = ",".join(filter(None, dict.fromkeys(listed)))


def shell_environment() -> str:
    """Returns the text of the file that the user loads into a shell."""
    values = {"bin": HERE / "bin", "kubeconfig": KUBECONFIG, "mirror": os.environ[MIRROR], "direct": os.environ.get("NO_PROXY", "")}
    return ENV.format_map({name: shlex.quote(str(value)) for name, value in values.items()})


def create(management: plane.Plane, manifest: dict[str, Any]) -> None:
    """Creates the files. The demo calls this before it creates the cluster, so that the user can watch from another shell."""
    clear()
    HERE.mkdir(parents=True, mode=0o700)
    programs = HERE / "bin"
    programs.mkdir()
    (programs / "kubectl").symlink_to(binary("kubectl"))
    for name in ("sealcluster", "kubectl-seal"):
        (programs / name).symlink_to(Path(sys.executable).parent / name)
    _write(KUBECONFIG, _named(yaml.safe_load(management.kubeconfig.read_text()), MANAGEMENT))
    MANIFEST.write_text(yaml.safe_dump(manifest, sort_keys=False))
    (HERE / "env").write_text(shell_environment())


def add_context(management: plane.Plane, cluster: str) -> None:
    """Adds the new cluster's context. The management plane's context stays the current one."""
    secret = json.loads(management.kubectl("get", "secret", f"{cluster}-kubeconfig", "-o", "json").stdout)
    own, fresh = yaml.safe_load(KUBECONFIG.read_text()), _named(yaml.safe_load(base64.b64decode(secret["data"]["value"])), cluster)
    for key in ("clusters", "users", "contexts"):
        own[key] = [*own[key], *fresh[key]]
    _write(KUBECONFIG, own)


def run(*argv: str, check: bool = True) -> None:
    """Runs a command as the user would, and shows its output."""
    shown = {"PATH": f"{HERE / 'bin'}:/usr/bin:/bin", "KUBECONFIG": str(KUBECONFIG), "HOME": str(HERE)}
    subprocess.run([str(HERE / "bin" / argv[0]), *argv[1:]], check=check, env=shown)


def clear() -> None:
    """Removes all files."""
    shutil.rmtree(HERE, ignore_errors=True)


def _named(config: dict[str, Any], name: str) -> dict[str, Any]:
    """Returns a kubeconfig with only the current context, its cluster and its user, all renamed to `name`."""
    context = next(c["context"] for c in config["contexts"] if c["name"] == config["current-context"])
    cluster = next(c["cluster"] for c in config["clusters"] if c["name"] == context["cluster"])
    user = next(u["user"] for u in config["users"] if u["name"] == context["user"])
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": name, "cluster": cluster}],
        "users": [{"name": name, "user": user}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "current-context": name,
    }


def _write(path: Path, config: dict[str, Any]) -> None:
    path.touch(mode=0o600)
    path.write_text(yaml.safe_dump(config, sort_keys=False))
