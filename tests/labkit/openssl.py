"""Makes a company's CAs and client certificates with OpenSSL, as its administrators would."""

import subprocess
from pathlib import Path

EC = "ec -pkeyopt ec_paramgen_curve:P-384"
RSA = "rsa:2048"
ROOT = ("basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign,cRLSign")
INTERMEDIATE = ("basicConstraints=critical,CA:TRUE,pathlen:0", ROOT[1])
CLIENT = ("basicConstraints=CA:FALSE", "extendedKeyUsage=clientAuth")


def issue(folder: Path, subject: str, issuer: Path | None, extensions: tuple[str, ...] = INTERMEDIATE, key: str = EC) -> Path:
    """Writes ca.key, and ca.crt with its issuers, into the folder, and returns it. `issuer` is another such folder."""
    folder.mkdir(exist_ok=True)
    command = ["openssl", "req", "-x509", "-utf8", "-newkey", *key.split(), "-nodes", "-days", "400", "-subj", subject]
    command += ["-keyout", str(folder / "ca.key"), *(f"-addext={extension}" for extension in extensions)]
    if issuer is not None:
        command += ["-CA", str(issuer / "ca.crt"), "-CAkey", str(issuer / "ca.key")]
    certificate = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    (folder / "ca.crt").write_text(certificate + (pair_in(issuer)[0] if issuer else ""))
    return folder


def pair_in(folder: Path) -> tuple[str, str]:
    """Returns the certificates and the key."""
    return (folder / "ca.crt").read_text(), (folder / "ca.key").read_text()
