"""containerd's files for the registries of the spec."""

import base64
import tomllib

import pytest

from sealcluster.render.registries import Server, registry_files

FOLDER = "/etc/containerd/certs.d/git.example:5050"
ORIGIN = "https://git.example:5050"


def settings(files):
    return tomllib.loads(files[f"{FOLDER}/hosts.toml"])


def login(table):
    scheme, _, encoded = table["header"]["Authorization"].partition(" ")
    return scheme, base64.b64decode(encoded).decode()


def test_a_registry_by_name_alone():
    files = registry_files("git.example:5050", Server(ORIGIN), [])
    assert (len(files), settings(files)) == (1, {"server": ORIGIN})


def test_each_server_has_only_its_own_login_and_authority_and_keeps_its_place():
    before = [
        Server("http://sealos.hub:5000", ("admin", "own")),
        Server("https://z.example", authority="MIRROR"),
        Server("https://a.example"),
    ]
    files = registry_files("git.example:5050", Server(ORIGIN, ("robot$a", 'pä"ss:\\'), "ORIGIN"), before)
    top = settings(files)
    assert list(top["host"]) == [server.url for server in before]
    own, private, public = top["host"].values()
    assert (login(top), files[top["ca"]]) == (("Basic", 'robot$a:pä"ss:\\'), "ORIGIN")
    assert (login(own), "ca" in own) == (("Basic", "admin:own"), False)
    assert (files[private["ca"]], "header" in private) == ("MIRROR", False)
    assert public == {"capabilities": ["pull", "resolve"], "dial_timeout": "6s"}


@pytest.mark.parametrize(
    ("url", "api", "overrides"),
    [
        ("https://m.example/", "https://m.example", False),
        ("https://m.example/v2/", "https://m.example", False),
        ("https://m.example/hub/", "https://m.example/v2/hub", True),
        ("https://m.example/v2/hub", "https://m.example/v2/hub", True),
        ("https://m.example/repository/hub/v2/", "https://m.example/repository/hub/v2", True),
        ("https://m.example/v2hub", "https://m.example/v2/v2hub", True),
    ],
)
def test_the_path_of_a_mirror_comes_after_that_of_the_api(url, api, overrides):
    hosts = settings(registry_files("git.example:5050", Server(ORIGIN), [Server(url)]))["host"]
    assert {key: table.get("override_path", False) for key, table in hosts.items()} == {api: overrides}


def test_a_server_that_is_named_twice_keeps_the_file_readable():
    before = [Server("https://m.example", ("first", "login")), Server("https://m.example/v2")]
    (table,) = settings(registry_files("git.example:5050", Server(ORIGIN), before))["host"].values()
    assert login(table) == ("Basic", "first:login")


def test_a_server_does_not_print_its_login():
    assert "canary" not in repr(Server(ORIGIN, ("user", "canary")))
