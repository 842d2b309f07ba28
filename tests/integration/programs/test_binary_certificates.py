"""Wherever a certificate or key arrives in a binary format, the error says to convert it, and the manual's command does that."""

import base64
import re
import subprocess
from pathlib import Path

import pytest

from sealcluster.cli.environment import image_settings
from sealcluster.cli.input import manifests
from sealcluster.cli.input.custom_cas import refer_to_cas
from sealcluster.cli.state.settings import Settings
from sealcluster.core.errors import TerminalError
from sealcluster.kube import secret_data
from sealcluster.pki.custom import read_custom
from sealcluster.wiring import read_certificates
from simulator.custom_cas import ROOT

MANUAL = (Path(__file__).parents[3] / "docs/custom-ca.md").read_text()
EXPORTS = {
    "ca.cer": ("x509 -in ca.pem -outform der", "binary certificate", "ca.pem"),
    "ca.p7b": ("crl2pkcs7 -nocrl -certfile ca.pem -outform der", "binary bundle", "ca.pem"),
    "ca.pfx": ("pkcs12 -export -in ca.pem -inkey key.pem -passout pass:", "certificates of an archive", "ca.pem"),
    "old.pfx": ("pkcs12 -export -legacy -in ca.pem -inkey key.pem -passout pass:", "certificates of an archive", "ca.pem"),
    "key.p8": ("pkcs8 -topk8 -in key.pem -outform der -passout pass:", "binary key", "key.pem"),
    "key.der": ("pkey -in key.pem -outform der", "binary key", "key.pem"),
}
"""By file, the arguments of openssl that export it, its row in the manual, and the PEM file that it stands for."""


def convert(folder, name, row, export):
    (command,) = re.findall(rf"(?m)^\| {row}.* `(openssl .*)` \|$", MANUAL)
    run(command.replace("FILE", name) + (" -legacy" if "-legacy" in export else ""), folder)


def as_option(file):
    return image_settings(file.parent, Settings(registry_ca=str(file))).extra_ca


def in_secret(file):
    return secret_data.text_of({"ca.crt": file.read_bytes()}, "ca.crt", "Secret ca")


def in_manifest(file):
    return manifests._data({"kind": "Secret", "data": {"ca.crt": base64.b64encode(file.read_bytes()).decode()}}, "Secret ca")["ca.crt"]


def run(command, folder):
    """Run a command without a terminal, and answer its question for a password with an empty one."""
    subprocess.run(command.split(), cwd=folder, input=b"\n", capture_output=True, start_new_session=True, check=True)


@pytest.fixture(scope="module", params=["ed25519", "rsa:2048"])
def folder(request, tmp_path_factory):
    made = tmp_path_factory.mktemp("exports")
    run(f"openssl req -x509 -newkey {request.param} -nodes -keyout key.pem -out ca.pem -subj /CN=company", made)
    for name, (arguments, *_) in EXPORTS.items():
        run(f"openssl {arguments} -out {name}", made)
    return made


@pytest.mark.parametrize("name", EXPORTS)
@pytest.mark.parametrize("read", [as_option, read_certificates, in_secret, in_manifest])
def test_the_command_in_the_manual_gives_a_file_that_is_taken(folder, read, name):
    with pytest.raises(TerminalError) as refused:
        read(folder / name)
    assert "PEM" in f"{refused.value.message} {refused.value.remedy}"
    export, row, original = EXPORTS[name]
    convert(folder, name, row, export)
    converted = read(folder / f"{name}.pem")
    assert read(folder / original) in converted
    assert converted.count("-----BEGIN") == 1, "a key must not get among the certificates"


def from_directory(folder):
    refer_to_cas({}, "demo", folder)


def from_secret(folder):
    data = {f"tls.{kind}": (folder / f"ca.{kind}").read_bytes() for kind in ("crt", "key")}
    read_custom("ca", tuple(secret_data.text_of(data, key, "Secret ca") for key in data))


@pytest.mark.parametrize("read", [from_directory, from_secret])
@pytest.mark.parametrize(
    ("name", "export", "label", "row"),
    [
        ("ca.crt", "crl2pkcs7 -nocrl -certfile ca.crt", b"CERTIFICATE", "bundle as text"),
        ("ca.crt", "crl2pkcs7 -nocrl -certfile ca.crt", b"PKCS7", "bundle as text"),
        ("ca.crt", "pkcs12 -export -in ca.crt -inkey ca.key -passout pass:", b"", "certificates of an archive"),
        ("ca.key", "pkcs12 -export -in ca.crt -inkey ca.key -passout pass:", b"", "key of an archive"),
        ("ca.crt", "pkcs12 -export -legacy -in ca.crt -inkey ca.key -passout pass:", b"", "certificates of an archive"),
        ("ca.key", "pkcs12 -export -legacy -in ca.crt -inkey ca.key -passout pass:", b"", "key of an archive"),
    ],
)
def test_what_a_windows_ca_hands_out_is_taken_after_the_command_in_the_manual(tmp_path, read, name, export, label, row):
    for file, text in zip(("ca.crt", "ca.key"), ROOT.pair, strict=True):
        (tmp_path / file).write_text(text)
    run(f"openssl {export} -out exported", tmp_path)
    (tmp_path / name).write_bytes((tmp_path / "exported").read_bytes().replace(b"PKCS7-----", label + b"-----\r"))
    with pytest.raises(TerminalError) as refused:
        read(tmp_path)
    assert "PEM" in f"{refused.value.message} {refused.value.remedy}"
    convert(tmp_path, name, row, export)
    (tmp_path / f"{name}.pem").replace(tmp_path / name)
    read(tmp_path)
