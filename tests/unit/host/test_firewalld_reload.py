"""A reload of firewalld leaves the settings in force as they were. The listings have the format of firewalld 1.3."""

import os
import subprocess

from sealcluster.host.scripts import source
from tables import table

FIREWALL_CMD = """#!/bin/sh
[ -e reloaded ] && now=after || now=before
case $* in
'-q --state') [ ! -e failed ] ;;
'-q --reload') : >reloaded ;;
--list-all-zones) cat $now.zones ;;
--list-all-policies) cat $now.policies ;;
--get-ipsets) echo friends sealcluster ;;
*--get-entries) cat $now.entries ;;
*--get-all-chains) cat $now.chains ;;
*--get-all-rules) cat $now.rules ;;
*) shift && (IFS='|' && echo "$*") >>calls ;;
esac
"""
PUBLIC = "public (default, active)\n  target: default\n  services: dhcpv6-client ssh\n  forward: yes\n  masquerade: no\n"
PERMANENT = {"zones": PUBLIC, "policies": "own\n  priority: -1\n", "entries": "\n", "chains": "", "rules": ""}
BAN = 'rule family="ipv4" source address="192.0.2.7" log prefix="a b" drop'
FORWARDED = "port=80:proto=tcp:toport=8080:toaddr="


def calls_after_reload(folder, before, after):
    for time, listings in (("before", before), ("after", after)):
        for kind, text in (PERMANENT | listings).items():
            (folder / f"{time}.{kind}").write_text(text)
    (folder / "in").mkdir()
    (folder / "calls").touch()
    (folder / "firewall-cmd").write_text(FIREWALL_CMD)
    (folder / "firewall-cmd").chmod(0o755)
    script = f"{source('firewalld_reload')}\nreload_firewalld"
    subprocess.run(["sh", "-c", script], cwd=folder, env={"PATH": f"{folder}:{os.environ['PATH']}"}, check=True)
    assert (folder / "reloaded").exists()
    return (folder / "calls").read_text().splitlines()


def zones(text):
    return {"zones": PUBLIC + text}


@table(
    "before, after, calls",
    {
        "all is permanent": ({}, {}, []),
        "ports": (zones("  ports: 2222/tcp 53/udp\n"), {}, ["--zone=public|--add-port=2222/tcp|--add-port=53/udp"]),
        "a ban": (zones(f"  rich rules: \n\t{BAN}\n"), {}, [f"--zone=public|--add-rich-rule={BAN}"]),
        "a forwarded port": (zones(f"  forward-ports: \n\t{FORWARDED}\n"), {}, [f"--zone=public|--add-forward-port={FORWARDED}"]),
        "masquerading": ({"zones": PUBLIC.replace("no", "yes")}, {}, ["--zone=public|--add-masquerade"]),
        "a closed service": ({"zones": PUBLIC.replace(" ssh", "")}, {}, ["--zone=public|--remove-service=ssh"]),
        "a source in another zone": (
            zones("home\nwork\n  sources: 192.0.2.1\n"),
            zones("home\n  sources: 192.0.2.1\nwork\n"),
            ["--zone=work|--change-source=192.0.2.1"],
        ),
        "an interface that gets its first zone": ({}, zones("  interfaces: cni0\n"), []),
        "a policy": ({"policies": "own\n  ingress-zones: dmz\n"}, {}, ["--policy=own|--add-ingress-zone=dmz"]),
        "an entry of a set": ({"entries": "192.0.2.5\n"}, {}, ["--ipset=friends|--add-entry=192.0.2.5"]),
        "direct rules": (
            {"chains": "ipv4 filter own\n", "rules": "ipv4 filter own 0 --comment 'a b'\nipv4 filter INPUT 0 -j LOG\n"},
            {"rules": "ipv4 filter INPUT 0 -j LOG\n"},
            ["--direct|--add-chain|ipv4|filter|own", "--direct|--add-rule|ipv4|filter|own|0|--comment|a b"],
        ),
        "a zone that is new": ({}, zones("new\n  ports: 1/tcp\n"), []),
        "our own zone": (zones("sealcluster-pods\n  sources: 10.0.0.0/8\n"), zones("sealcluster-pods\n  interfaces: cni0\n"), []),
    },
)
def test_what_was_set_at_run_time_is_set_again(tmp_path, before, after, calls):
    assert calls_after_reload(tmp_path, before, after) == calls


def test_a_firewalld_that_had_failed_keeps_what_it_loads(tmp_path):
    (tmp_path / "failed").touch()
    assert calls_after_reload(tmp_path, {}, zones("  ports: 2222/tcp\n")) == []
