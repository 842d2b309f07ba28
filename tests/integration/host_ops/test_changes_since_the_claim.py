"""A cleaned host is compared with its state before the claim. Only what came from the images is removed; everything else is named."""

import pytest

from sealcluster.core.ops import Claim, CleanHost, RunCommands, RunScript
from sshkit.ops import ROOT, do, done

LSOF = b"\x7fELF lsof"
INSTALL = "cp ../opt/lsof @/usr/bin/lsof"
ADDED = "(added while a script of an image ran)"


@pytest.fixture
async def claimed(cleanable):
    """A claimed host with an image whose check script installs lsof, as real images do."""
    m1 = cleanable
    m1.free()
    for folder in ("/usr/bin", f"{ROOT}/scripts", f"{ROOT}/opt", "/var/lib/dpkg/info", "/etc/systemd/system", "/etc/sysctl.d"):
        m1.file(folder).mkdir(parents=True)
    m1.file("/asked").touch()  # the log of the stand-in for kubeadm
    m1.file("/etc/fstab").write_text("/dev/sda1 /\n")
    m1.file("/usr/bin/theirs").write_bytes(LSOF)
    await done(m1, Claim("c1", "m1"))
    m1.file(f"{ROOT}/opt/lsof").write_bytes(LSOF)
    return m1


async def run(m1, text=INSTALL, code=0):
    m1.file(f"{ROOT}/scripts/check.sh").write_text(text.replace("@", str(m1.box.root)))
    assert (await do(m1, RunScript(f"{ROOT}/scripts", "check.sh"))).rc == code


async def clean(m1):
    """Cleans the host. Returns the lines about differences."""
    return (await done(m1, CleanHost(ROOT))).output.splitlines()


def programs(m1):
    return sorted(f.name for f in m1.file("/usr/bin").iterdir())


async def test_files_that_an_image_s_scripts_installed_are_removed(claimed):
    claimed.file(f"{ROOT}/etc/sysctl.d").mkdir(parents=True)
    claimed.file(f"{ROOT}/etc/sysctl.d/k8s.conf").write_text("vm.swappiness=0\n")
    await run(claimed, f"{INSTALL}; cp -rf ../etc/sysctl.d/* @/etc/sysctl.d/; exit 3", 3)
    workdir = f"{ROOT.rpartition('/')[0]}/applications/helm/workdir"
    claimed.file(f"{workdir}/opt").mkdir(parents=True)
    claimed.file(f"{workdir}/opt/helm").write_bytes(b"helm")
    await done(claimed, RunCommands(workdir, (f"cp opt/helm {claimed.box.root}/usr/bin/",)))
    assert programs(claimed) == ["helm", "lsof", "theirs"]
    assert await clean(claimed) == []
    assert programs(claimed) == ["theirs"]
    assert not claimed.file("/etc/sysctl.d/k8s.conf").exists()
    assert not claimed.box.state.exists()


async def test_files_that_a_person_adds_meanwhile_stay_and_are_named(claimed):
    claimed.file("/usr/bin/early").write_text("mine, before the script overwrites it")
    await run(claimed, f"{INSTALL}; cp ../opt/lsof @/usr/bin/early; echo somebody else at the same moment >@/usr/bin/agent")
    claimed.file("/usr/bin/backup").write_text("mine")
    claimed.file("/usr/bin/copy").write_bytes(LSOF)
    assert await clean(claimed) == [f"/usr/bin/agent {ADDED}", "/usr/bin/backup (new)", "/usr/bin/copy (new)", "/usr/bin/early (new)"]
    assert programs(claimed) == ["agent", "backup", "copy", "early", "theirs"]


async def test_a_person_s_replacement_of_a_script_s_file_stays(claimed):
    await run(claimed)
    claimed.file("/usr/bin/lsof").write_bytes(LSOF[::-1])
    assert await clean(claimed) == [f"/usr/bin/lsof {ADDED}"]
    assert claimed.file("/usr/bin/lsof").read_bytes() == LSOF[::-1]


async def test_a_file_that_was_there_at_the_claim_stays_even_if_a_script_made_it_again(claimed):
    claimed.file("/usr/bin/theirs").unlink()
    await run(claimed, "cp ../opt/lsof @/usr/bin/theirs")
    assert await clean(claimed) == []
    assert programs(claimed) == ["theirs"]


@pytest.mark.parametrize("manager", ["dpkg", "rpm"])
async def test_files_of_packages_are_neither_removed_nor_named(claimed, manager):
    await run(claimed)
    for path in ("/usr/bin/socat", "/etc/socat.conf"):
        claimed.file(path).write_text("x")
    if manager == "dpkg":
        claimed.file("/var/lib/dpkg/info/tools.list").write_text("/.\n/usr/bin\n/bin/lsof\n/usr/bin/socat\n/etc/socat.conf\n")
    else:
        claimed.box.tool("rpm", "#!/bin/sh\n[ $1 = -qal ] && printf '%s\\n' /usr/bin/lsof /usr/bin/socat /etc/socat.conf\n")
    assert await clean(claimed) == []
    assert programs(claimed) == ["lsof", "socat", "theirs"]


async def test_other_changes_are_named_those_during_scripts_first(claimed):
    await run(claimed, "echo x >@/usr/bin/zz")
    claimed.file("/etc/fstab").write_text("/dev/sdb1 /\n")
    claimed.file("/var/lib/dpkg/info/mount.list").write_text("/etc/fstab\n")
    claimed.file("/usr/bin/theirs").unlink()
    claimed.file("/var/lib/rook/data").mkdir(parents=True)
    claimed.file("/etc/app/conf.d").mkdir(parents=True)
    claimed.file("/etc/app/conf.d/a").write_text("x")
    claimed.file("/etc/ld.so.cache").write_text("the system's own")
    named = ["/etc/app (new)", "/etc/fstab (changed)", "/usr/bin/theirs (removed)", "/var/lib/rook (new)"]
    assert await clean(claimed) == [f"/usr/bin/zz {ADDED}", *named]


async def test_a_service_whose_unit_came_from_the_image_is_stopped_before_its_unit_goes(claimed):
    claimed.file(f"{ROOT}/opt/agent.service").write_text("[Service]\n")
    await run(claimed, "cp ../opt/agent.service @/etc/systemd/system/")
    calls = claimed.file("/asked")
    unit = claimed.file("/etc/systemd/system/agent.service")
    # The job's own unit is active: it would otherwise count as interrupted until its process has taken the lock.
    claimed.box.tool(
        "systemctl",
        f'#!/bin/sh\n[ ! -e {unit} ] || echo "$*" >>{calls}\ncase "$*" in "is-active sealcluster-"*) echo active ;; is-active*) exit 3 ;; esac\n',
    )
    assert await clean(claimed) == []
    assert calls.read_text().splitlines()[-1] == "disable --now agent.service"
    assert not unit.exists()


async def test_a_host_that_an_earlier_release_claimed_is_cleaned_as_before(claimed):
    (claimed.box.state / "picture").unlink()
    await done(claimed, Claim("c1", "m1"))
    await run(claimed)
    assert await clean(claimed) == []
    assert programs(claimed) == ["lsof", "theirs"]
