"""Edits that update the hosts."""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.status.report import Report
from simulator import logins
from simulator.day_two import NEW_VERSION, OLD_VERSION
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault, has_reason
from simulator.model.catalog import TLS_RECIPE
from simulator.model.programs import DROPPED_GATES

_REFUSED_SETTING = has_reason(Reason.SETTINGS_FAILED, Reason.KUBEADM_UPGRADE_FAILED, Reason.KUBEADM_JOIN_FAILED, Reason.INVALID_SPEC)


async def upgrade(admin: Administrator) -> None:
    """Change to the next minor version, and change a setting."""
    admin.set_kubeadm(kubelet={"maxPods": 100 + int(admin.new_value())})
    admin.set_version(NEW_VERSION)


async def roll_back(admin: Administrator) -> None:
    """Revert an upgrade, at any moment of it. If there was none, begin one first."""
    if not any(image["ref"].endswith(NEW_VERSION) for image in admin.spec.get("images", ())):
        admin.set_version(NEW_VERSION)
        await admin.wait(admin.rng.choice((10, 40, 120)))
    admin.set_version(OLD_VERSION)


async def change_setting(admin: Administrator) -> None:
    """Change a setting of all kubelets, and give one host its own or take them away. Validation refuses that without images."""
    if admin.spec.get("images"):
        value = int(admin.new_value())
        admin.set_kubeadm(kubelet={"maxPods": 100 + value})
        host = admin.rng.choice(admin.hosts)
        if host.pop("kubelet", None) is None:
            host["kubelet"] = {"maxPods": 50 + value, "cpuManagerPolicy": "static", "systemReserved": {"cpu": "500m"}}
        admin.apply()


async def change_proxy_setting(admin: Administrator) -> None:
    """Change a setting of kube-proxy, and perhaps revert it. Updates may go on beside a host that is away from now on."""
    before = admin.spec["kubeadm"].get("kubeProxy") or {}
    admin.spec["rollout"]["maxUnavailable"] = 2
    admin.set_kubeadm(kubeProxy={**before, "conntrack": {"min": 200_000 + int(admin.new_value())}})
    admin.apply()
    if admin.rng.random() < 0.3:
        await admin.until_ready(admin.rng.choice((30, 120)))
        admin.set_kubeadm(kubeProxy=before)
        admin.apply()


async def require_approval(admin: Administrator) -> None:
    """Make updates wait for a person from now on, and ask for one."""
    admin.spec["rollout"]["approval"] = "Manual"
    await admin.rng.choice((upgrade, change_setting))(admin)


async def hold_workers(admin: Administrator) -> None:
    """Hold some workers back instead of the last ones, and often ask for an update before that, in the same edit or after it."""
    update = admin.rng.choice((upgrade, upgrade, change_setting, run_task))
    pause = admin.rng.choice((None, 0, 0, 20, 60, 150)) if admin.spec.get("images") else None
    if pause:
        await update(admin)
        await admin.wait(pause)
    workers = [host for host in admin.hosts if "control-plane" not in host["roles"]]
    held = admin.rng.sample(workers, admin.rng.randint(1, len(workers))) if workers else []
    for host in workers:
        host["labels"] = {**host.get("labels", {}), "stage": "later" if host in held else "first"}
    admin.spec["rollout"]["hold"] = {"stage": "later"}
    admin.faults.append(
        Fault("the hold", _names_hold, lambda: _end_hold(admin), lambda: "hold" in admin.spec["rollout"], is_wanted=True),
    )
    if pause == 0:
        await update(admin)
    admin.apply()


def _names_hold(report: Report) -> bool:
    return any("spec.rollout.hold" in f"{problem.message} {problem.written_remedy}" for problem in report.problems)


def _end_hold(admin: Administrator) -> None:
    admin.spec["rollout"].pop("hold", None)
    admin.apply()


async def end_hold(admin: Administrator) -> None:
    """Let the held workers follow."""
    _end_hold(admin)


async def run_task(admin: Administrator) -> None:
    """Ask for a new task on the operating system of every host."""
    name = f"task-{admin.new_value()}"
    admin.sim.management.set("ConfigMap", name, {"script": f"echo {name}"})
    admin.spec["rollout"]["task"] = {"configMapKeyRef": {"name": name, "key": "script"}}
    admin.apply()


async def change_host_scripts(admin: Administrator) -> None:
    """Give all hosts a new script, also those that come later, and one host a second one. Either may ask for a reboot."""
    value = admin.new_value()
    chosen = admin.rng.choice(admin.hosts)
    chosen["labels"] = {**chosen.get("labels", {}), "gpu": "yes"}
    first, second = (f"echo {value}; {admin.rng.choice(('true', 'touch /run/sealcluster-reboot'))}" for _ in range(2))
    admin.spec["hostScripts"] = [{"name": "all", "script": first}, {"name": "gpu", "hostSelector": {"gpu": "yes"}, "script": second}]
    admin.apply()


async def upgrade_with_dropped_gate(admin: Administrator) -> None:
    """Set a feature gate, then ask for the version that drops it. The same edit may remove the gate, which does not help."""
    admin.set_kubeadm(kubeProxy={"featureGates": {DROPPED_GATES[0]: True}})
    admin.apply()
    if await admin.until_ready(admin.rng.choice((5, 240))) and admin.rng.random() < 0.5:
        admin.set_kubeadm(kubeProxy={})
    admin.set_version(NEW_VERSION)


def _set_heartbeat(admin: Administrator, heartbeat: int) -> None:
    flags = {"quota-backend-bytes": str((3 << 30) + int(admin.new_value())), "heartbeat-interval": str(heartbeat)}
    etcd = {"local": {"extraArgs": [{"name": name, "value": value} for name, value in flags.items()]}}
    admin.set_kubeadm(cluster={**admin.spec["kubeadm"].get("cluster", {}), "etcd": etcd})
    admin.apply()


async def tune_etcd(admin: Administrator) -> None:
    """Give etcd a higher quota and another heartbeat."""
    _set_heartbeat(admin, 150)


async def mistune_etcd(admin: Administrator) -> None:
    """Give etcd a heartbeat with which it does not start."""
    _set_heartbeat(admin, 500)
    admin.faults.append(Fault("a heartbeat that etcd refuses", _REFUSED_SETTING, lambda: _set_heartbeat(admin, 150)))


def _set_issuer(admin: Administrator, issuer: str) -> None:
    if admin.spec.get("images"):  # validation refuses the file without images
        admin.issuer, admin.spec["apiServer"] = issuer, logins.API_SERVER
        logins.set_issuer(admin.sim, issuer)
        admin.apply()


async def change_logins(admin: Administrator) -> None:
    """Give the API servers an authentication file, or another one."""
    _set_issuer(admin, f"issuer-{admin.new_value()}.example")


async def break_logins(admin: Administrator) -> None:
    """Give the API servers an authentication file that they refuse."""
    _set_issuer(admin, logins.REFUSED)
    admin.faults.append(
        Fault(
            "a refused authentication file",
            _REFUSED_SETTING,
            lambda: _set_issuer(admin, f"issuer-{admin.new_value()}.example"),
            lasts=lambda: admin.issuer == logins.REFUSED,
            prevents_ready=lambda: True,
        )
    )


async def remove_logins(admin: Administrator) -> None:
    """Take the authentication file out of the spec."""
    admin.issuer, admin.spec["apiServer"] = "", None
    admin.apply()


async def new_recipe(admin: Administrator) -> None:
    """Start a newer release, which has another recipe of the built-in images."""
    await admin.restart()
    admin.sim.images.recipe += 1


async def pull_over_tls(admin: Administrator) -> None:
    """Ask for the recipe that pulls over TLS, and close the registry. Later operations mostly meet the finished changeover."""
    admin.spec["images"][0]["recipe"] = TLS_RECIPE
    admin.spec["registry"] = {"push": "Closed"}
    admin.apply()
    await admin.until_ready(admin.rng.choice((60, 900, 900)))


async def pull_without_tls(admin: Administrator) -> None:
    """Go back to the recipe before it."""
    admin.spec["images"][0]["recipe"] = TLS_RECIPE - 1
    admin.apply()


async def convert(admin: Administrator) -> None:
    """Name a built-in image for an adopted cluster."""
    if not admin.spec.get("images"):
        admin.set_version(admin.rng.choice((OLD_VERSION, NEW_VERSION)))
