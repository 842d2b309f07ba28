"""The manual's template for Ansible makes a valid manifest."""

import re
from pathlib import Path

import jinja2
import yaml

from sealcluster.api import parse, validate


def test_a_machine_in_both_groups_is_one_host_with_both_roles():
    page = (Path(__file__).parents[3] / "docs/inventories.md").read_text()
    template, rest = (re.search(f"```{kind}\n(.*?)\n```", page, re.DOTALL)[1] for kind in ("jinja", "yaml"))
    groups = {"control_plane": ["a", "b", "c"], "workers": ["c", "d"]}
    hosts = {name: {"ansible_host": f"192.0.2.{number}"} for number, name in enumerate("abcd", 1)}
    text = jinja2.Environment(trim_blocks=True).from_string(template).render(groups=groups, hostvars=hosts, lookup=lambda *_: rest)
    manifest = yaml.safe_load(text)
    assert [host["roles"] for host in manifest["spec"]["hosts"][1:]] == [["control-plane"], ["control-plane", "worker"], ["worker"]]
    assert not validate(parse(manifest).spec)
