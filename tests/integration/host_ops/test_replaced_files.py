"""The real scripts find the package that has replaced a file of the image, and neither mix its binaries with ours nor start them."""

import hashlib
import os
import time

import pytest

from sealcluster.core.images.image_content import CONTAINERD_BINARIES, CONTAINERD_FILE, STATE, ReplacedFile
from sealcluster.core.ops import HealHost, RestoreImageFiles, RunHostScript
from sealcluster.core.ports import FactsQuery
from sealcluster.images.builtin.recipe import load_recipe
from sshkit.ops import ROOT, do, done

CONTAINERD, SHIM, CTR = CONTAINERD_BINARIES
UNIT = "/etc/systemd/system/containerd.service"
OURS, THEIRS, DAMAGED = "#!/bin/sh\necho 2.3\n", "#!/bin/sh\necho 1.6.20\n", "\0\0\0\0"
OLD_SHIM = '#!/bin/sh\n[ "$1" = -v ]\n'
HEAL = HealHost(ROOT, "m1", ("containerd",), False, "-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n", "a", "b", "")


def write(m1, files):
    """Writes files with an old time, as a package manager does."""
    for path, text in files.items():
        m1.file(path).parent.mkdir(parents=True, exist_ok=True)
        m1.file(path).write_text(text)
        m1.file(path).chmod(0o755)
        os.utime(m1.file(path), (0, 0))


def install(m1, files):
    write(
        m1, {**files, "/var/lib/dpkg/info/containerd:amd64.list": "\n".join(files) + "\n", "/var/lib/dpkg/status": "Package: containerd\n"}
    )


def started(m1, seconds_ago):
    write(m1, {"/started": time.strftime("ExecMainStartTimestamp=%a %F %T UTC\n", time.gmtime(time.time() - seconds_ago))})


@pytest.fixture
def host(m1):
    """A joined host whose containerd has started an hour ago. A restart creates the file /restarted."""
    copies = {path: f"{ROOT}/cri/bin/{path.rpartition('/')[2]}" for path in CONTAINERD_BINARIES} | {UNIT: f"{ROOT}/etc/containerd.service"}
    write(m1, dict.fromkeys((*copies, *copies.values()), OURS))
    write(m1, {f"{STATE}/kubelet.files": "", f"{STATE}/cri.files": "\n".join((*copies, CONTAINERD_FILE, ""))})
    write(m1, {f"{STATE}/config.written": "ours", CONTAINERD_FILE: "ours", "/var/lib/kubelet/kubeadm-flags.env": ""})
    write(m1, {f"{ROOT}/scripts/files.sh": load_recipe().paths["scripts/files.sh"].read_text(), "/run/containerd/containerd.sock": ""})
    started(m1, 3600)
    ours = f"*ExecMainStart*) exec cat {m1.file('/started')} ;; *restart\\ containerd*) exec touch {m1.file('/restarted')} ;;"
    m1.box.tool("systemctl", f"#!/bin/sh\ncase $* in {ours} esac\n{(m1.box.bin / 'systemctl').read_text()}")
    m1.box.tool("crictl", "#!/bin/sh\n")
    m1.box.tool("rpm", "#!/bin/sh\necho 'file is not owned by any package'\nexit 1\n")
    return m1


async def content(m1):
    return (await m1.port_.facts(FactsQuery(rootfs=ROOT))).content


async def test_the_files_of_a_package_are_unread_until_the_service_starts(host):
    assert (await content(host)).replaced == ()
    install(host, {CONTAINERD: THEIRS, SHIM: OLD_SHIM})
    write(host, {UNIT: "edited", CTR: DAMAGED})
    found = await content(host)
    assert set(found.replaced) == {ReplacedFile(CONTAINERD, "containerd"), ReplacedFile(SHIM, "containerd"), ReplacedFile(UNIT)}
    assert found.package_manager == "apt-get"
    started(host, -5)
    assert [file.unread for file in (await content(host)).replaced] == [False] * 3


async def test_a_binary_that_is_slow_to_answer_still_counts_as_replaced(host):
    install(host, {CONTAINERD: "#!/bin/sh\nexec sleep 60\n"})
    assert (await content(host)).replaced == (ReplacedFile(CONTAINERD, "containerd"),)


@pytest.mark.parametrize(
    ("steps", "is_examined"),
    [
        (("rootfs-parts", "rootfs", "init"), True),
        (("rootfs", "init", "rootfs-parts"), False),
        (("rootfs-parts", "init", "rootfs"), False),
        (("init", "rootfs", "init"), True),
        (("rootfs", "init", "restore-rootfs"), True),
    ],
)
async def test_no_binary_is_started_while_an_update_has_replaced_only_the_sources(host, steps, is_examined):
    write(host, {CONTAINERD: f"#!/bin/sh\ntouch {host.file('/has-run')}\n"})
    write(host, {"/var/lib/sealcluster/journal": "".join(f"j1 1 done {step} abc 1 0 .\n" for step in steps)})
    assert bool((await content(host)).replaced) is is_examined
    assert host.file("/has-run").exists() is is_examined


async def test_a_diverted_file_is_not_the_packages(host):
    install(host, {CONTAINERD: THEIRS})
    write(host, {"/var/lib/dpkg/diversions": f"{CONTAINERD}\n{CONTAINERD}.distrib\n:\n"})
    assert (await content(host)).replaced == (ReplacedFile(CONTAINERD),)


@pytest.mark.parametrize("manager", ["dnf", "zypper"])
async def test_rpm_names_its_package(host, manager):
    write(host, {CONTAINERD: THEIRS})
    host.box.tool("rpm", f'#!/bin/sh\n[ "$*" = "-q -f --qf %{{NAME}}  {CONTAINERD}" ] && printf "containerd.io "\n')
    host.box.tool(manager, "#!/bin/sh\n")
    found = await content(host)
    assert (found.replaced, found.package_manager) == ((ReplacedFile(CONTAINERD, "containerd.io"),), manager)


@pytest.mark.parametrize(("text", "is_the_packages"), [("theirs", True), ("with somebody's edits", False)])
async def test_only_an_unedited_configuration_is_the_packages(host, text, is_the_packages):
    install(host, {CONTAINERD: THEIRS, CONTAINERD_FILE: text})
    write(host, {"/var/lib/dpkg/status": f"Conffiles:\n {CONTAINERD_FILE} {hashlib.md5(b'theirs', usedforsecurity=False).hexdigest()}\n"})
    found = await content(host)
    assert (ReplacedFile(CONTAINERD_FILE, "containerd") in found.replaced) is is_the_packages
    assert found.containerd.unread


async def test_the_old_time_of_a_binary_does_not_hide_it_from_the_evidence_for_a_reboot(host):
    assert (await host.port_.facts(FactsQuery(next_boot=True))).next_boot.unread_files["containerd"].endswith(CONTAINERD)


@pytest.mark.parametrize(
    ("packaged", "others", "restored", "restarts"),
    [
        ({CONTAINERD: THEIRS, SHIM: OLD_SHIM, CTR: THEIRS}, {}, (), False),
        ({}, {SHIM: OLD_SHIM, CONTAINERD: DAMAGED}, (), False),
        ({}, {SHIM: DAMAGED, CONTAINERD: DAMAGED}, (SHIM, CONTAINERD), True),
    ],
    ids=["docker", "mixed", "damaged"],
)
async def test_a_repair_restores_the_whole_set_or_nothing_and_starts_no_package(host, packaged, others, restored, restarts):
    install(host, packaged)
    write(host, others)
    await done(host, HEAL)
    expected = packaged | others | dict.fromkeys(restored, OURS)
    assert {path: host.file(path).read_text() for path in expected} == expected
    assert host.file("/restarted").exists() is restarts


async def test_a_restored_configuration_is_no_reason_to_start_a_package(host):
    install(host, {CONTAINERD: THEIRS})
    write(host, {CONTAINERD_FILE: ""})
    host.file("/run/containerd/containerd.sock").touch()
    await done(host, RestoreImageFiles(ROOT, tuple(file for file in (await content(host)).files if file.missing)))
    assert (host.file(CONTAINERD_FILE).read_text(), host.file("/restarted").exists()) == ("ours", False)


async def test_a_host_script_after_which_containerd_is_a_packages_fails(host):
    install(host, {CONTAINERD: THEIRS})
    result = await do(host, RunHostScript("true", {}, host.file("/etc/machine-id").read_text().strip(), ROOT))
    assert (result.rc, host.file("/restarted").exists()) == (1, False)
    assert "apt-get remove containerd" in result.log
