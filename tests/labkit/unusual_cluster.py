"""Makes a cluster unlike ours: a second network, a floating address of another tool, flags in the kubelet's drop-in, and its own keys for Secrets."""

import base64
import os
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

FLOATING = "192.168.7.250"
KUBELET_FLAG = "--max-pods=77"
_KEYS = "/etc/keys/secrets.yaml"
API_SERVER = {
    "extraArgs": {"encryption-provider-config": _KEYS},
    "extraVolumes": [{"name": "keys", "hostPath": "/etc/keys", "mountPath": "/etc/keys", "readOnly": True}],
}
_ENCRYPTION = f"""apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - aescbc: {{keys: [{{name: theirs, secret: {base64.b64encode(os.urandom(32)).decode()}}}]}}
"""
_NETWORK = """ip address replace {own}/24 dev eth0
announce() {{
  python3 -c 'import socket, sys
link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
link.bind(("eth0", 0))
own, address = link.getsockname()[4], socket.inet_aton(sys.argv[1])
link.send(b"\\xff" * 6 + own + bytes.fromhex("08060001080006040001") + own + address + bytes(6) + address)' {floating}
}}
while sleep 1; do
  holder={first}
  for server in {servers}; do
    ! curl -fsk -m 1 -o /dev/null https://$server:6443/readyz || {{ holder=$server && break; }}
  done
  if [ $holder != {own} ]; then
    ip address delete {floating}/32 dev eth0 2>/dev/null
  elif ip address add {floating}/32 dev eth0 2>/dev/null; then
    announce
  fi
done
"""
"""In the place of keepalived: the first control-plane host whose API server is ready has the floating address."""
_UNIT = "[Unit]\nBefore=kubelet.service\n[Service]\nExecStart=/bin/bash /etc/second-network\n[Install]\nWantedBy=multi-user.target\n"


def private_address(machine):
    return f"192.168.7.{machine.address.rpartition('.')[2]}"


def prepare(machine, control_plane):
    servers = [private_address(server) for server in control_plane]
    script = _NETWORK.format(
        own=private_address(machine), floating=FLOATING, first=servers[0], servers=" ".join(servers if machine in control_plane else ())
    )
    for path, text in {"/etc/second-network": script, "/etc/systemd/system/second-network.service": _UNIT, _KEYS: _ENCRYPTION}.items():
        machine.exec(f"mkdir -p {path.rpartition('/')[0]} && cat >{path}", input=text.encode())
    machine.exec(
        f"sed -i 's/^  --config=/  --node-ip={machine.address} {KUBELET_FLAG} --config=/' /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf"
        " && systemctl daemon-reload && systemctl enable --now second-network"
    )


def read_certificate(machine, name):
    return x509.load_pem_x509_certificate((machine.rootfs / f"etc/kubernetes/pki/{name}.crt").read_bytes())


def age(machine, name, authority):
    """Signs a certificate again, as if that had been ten months ago."""
    pki, old, now = machine.rootfs / "etc/kubernetes/pki", read_certificate(machine, name), datetime.now(UTC)
    life = now - timedelta(days=300), now + timedelta(days=65)
    new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), x509.random_serial_number(), *life, list(old.extensions))
    key = serialization.load_pem_private_key((pki / f"{authority}.key").read_bytes(), None)
    (pki / f"{name}.crt").write_bytes(new.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
