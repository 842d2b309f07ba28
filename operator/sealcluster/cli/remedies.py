"""The terms of remedies, as data: what the operator's users read, and what stands for it on the command line.

A remedy is written once, as a plain string that speaks of fields and annotations. The status, events and records keep
it like that. Only the command line translates it, when it prints it. To give a field its flag, add a line to `FLAGS`.
"""

from __future__ import annotations

import re

FLAGS = {
    "spec.images": "IMAGE of run",
    "spec.network.podSubnet": "run --pod-subnet",
    "spec.network.serviceSubnet": "run --service-subnet",
    "spec.kubeadm.cluster": "run --config-file",
    "spec.kubeadm.kubelet": "run --config-file",
    "spec.env": "run --env",
    "spec.ssh.user": "run --user",
    "spec.ssh.port": "run --port",
    "spec.ssh.bastion": "run --bastion",
    "spec.ssh.hostKeys.knownHostsSecretRef": "--known-hosts",
}
"""The flag that sets a field. The field stays in the text, for those who apply a manifest. A remedy may omit `spec.`."""
SECRET_FLAGS = {
    "become-password": "--become-password-file",
    "passphrase": "--passphrase-file",
    "credentials Secret": "--key or --password-file",
}
"""The flags that fill the credentials Secret. The first term that a remedy has counts."""

PHRASES = (
    (
        re.compile(
            r'kubectl patch sealcluster (\S+) .*"value":"([^"]+)".* && kubectl annotate .*/acknowledge-lost=(\S+) -n \S+ --overwrite'
        ),
        r"sealcluster status \1 -o yaml > \1.yaml, delete \2 in that file, then sealcluster apply -f \1.yaml --acknowledge-lost \3",
    ),
    (
        re.compile(
            r"kubectl annotate sealcluster (\S+) sealcluster\.io/acknowledge-lost=(\S+) -n \S+ --overwrite "
            r"sealcluster\.io/restore=([^\s;@]+)(?:@[^\s;]+)?"
        ),
        r"sealcluster restore \1 --snapshot \3 --acknowledge-lost \2",
    ),
    (
        re.compile(r"kubectl annotate sealcluster (\S+) sealcluster\.io/acknowledge-lost=(\S+)( -n \S+ --overwrite)?"),
        r"sealcluster retry \1 --acknowledge-lost \2",
    ),
    (
        re.compile(r"kubectl annotate sealcluster (\S+) -n \S+ --overwrite sealcluster\.io/acknowledge-data=([^\s;]+)"),
        r"sealcluster retry \1 --acknowledge-data \2",
    ),
    (re.compile(r"the annotation sealcluster\.io/acknowledge-lost: "), "--acknowledge-lost "),
    (
        re.compile(r"kubectl annotate sealcluster \S+ -n \S+ --overwrite (sealcluster\.io/approve)=(\S+)"),
        r'add the annotation \1: "\2" to the SealCluster, and apply it again',
    ),
    (
        re.compile(r"kubectl annotate sealcluster (\S+) -n \S+ --overwrite sealcluster\.io/restore=([^\s;@]+)(?:@[^\s;]+)?"),
        r"sealcluster restore \1 --snapshot \2",
    ),
    (re.compile(r"in the operator's setting SEALCLUSTER_MIRROR"), "with --mirror URL"),
    (re.compile(r"in the operator's settings"), "with --insecure-registry HOST:PORT"),
    (re.compile(r"to the operator's extra CA certificates"), "with --registry-ca FILE"),
    (re.compile(r"in status\.lastFailure"), "with `sealcluster logs`"),
    (re.compile(r"annotate the SealCluster with sealcluster\.io/acknowledge-lost: "), "pass --acknowledge-lost "),
    (re.compile(r"set the annotation sealcluster\.io/retry to a new value"), "run `sealcluster retry`"),
    (re.compile(r"Create it in the namespace of the SealCluster"), "Add it to the manifest, or pass the login options"),
)
"""Parts of remedies that are written for users of the operator, and the same for the command line."""


def in_commands(remedy: str) -> str:
    """Returns the remedy with commands and options in place of the operator's annotations and settings."""
    for pattern, replacement in PHRASES:
        remedy = pattern.sub(replacement, remedy)
    return remedy


def with_flags(remedy: str) -> str:
    """Returns the remedy with the flag after each field that has one, unless it names that flag itself."""
    for field, flag in FLAGS.items():
        short = field.removeprefix("spec.")
        name = rf"(?:spec\.)?{re.escape(short)}" if "." in short else re.escape(field)
        remedy = _explained(remedy, name, flag)
    term = next((term for term in SECRET_FLAGS if term in remedy), None)
    if term and "credentials Secret" in remedy:
        remedy = _explained(remedy, "credentials Secret", SECRET_FLAGS[term])
    return remedy


def _explained(remedy: str, name: str, flag: str) -> str:
    if any(option in remedy for option in re.findall(r"--[-a-z]+|IMAGE", flag)):
        return remedy
    whole = rf"(?<![\w.])({name})(?![\w\[:]|\.\w)"  # neither a longer path, nor YAML to copy
    remedy, found = re.subn(rf"\({whole}\)", rf"(\1, or {flag})", remedy, count=1)
    return remedy if found else re.sub(whole, rf"\1 ({flag})", remedy, count=1)
