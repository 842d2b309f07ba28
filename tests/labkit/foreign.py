"""Clusters that other tools have made, with Debian's containerd 1.6: by kubeadm from packages, or as sealos leaves them."""

import subprocess
from concurrent.futures import ThreadPoolExecutor

import bcrypt
import yaml

from labkit import unusual_cluster
from labkit.by_hand import KUBECTL, ROOTFS, ByHand
from labkit.cluster import Cluster
from labkit.product import LAB_KUBEADM, wait_for
from sealab.clusterimage import build
from sealab.clusterimage.unpack import config, render, unpack

FLAG = "--event-ttl=7h0m0s"
"""Edited by hand into every API server."""
MIRROR_PORT = 5999
APPLICATIONS = ("lab-cni", "hello")
_IGNORE = "--ignore-preflight-errors SystemVerification,ImagePull"
_UNITS = "/usr/lib/systemd/system"
_CONTAINERD = """\
version = 2
root = "/var/lib/images"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "registry.k8s.io/{pause}"
  disable_apparmor = true
  restrict_oom_score_adj = true
  registry.config_path = "/etc/containerd/certs.d"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options.SystemdCgroup = true
"""
_KUBELET = (
    "[Service]\nExecStart=/usr/bin/kubelet\nRestart=always\nStartLimitInterval=0\nRestartSec=1\n[Install]\nWantedBy=multi-user.target\n"
)
_DROP_IN = """\
[Service]
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
EnvironmentFile=-/etc/default/kubelet
ExecStart=
ExecStart=/usr/bin/kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf \\
  --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
"""


def _on_all(machines, work):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(work, machines))


def _write(root, path, text):
    file = root / path.lstrip("/")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    return file


def by_sealos(site, control_plane, workers, version):
    """Returns the cluster. Nested machines have no IPVS, so its workers use the first host in the place of lvscare."""
    machines = [site.lab.machines[name] for name in (*control_plane, *workers)]
    image, first = build("rough", version), machines[0]
    hosts = _on_all(machines, lambda machine: ByHand.put(machine, image, {"sharedKernel": "true", "disableApparmor": "true"}))
    for name in APPLICATIONS:
        hosts[0].add(build(name, ""))
    password = bcrypt.hashpw(b"passw0rd", bcrypt.gensalt(4)).decode()
    _write(first.rootfs, f"{ROOTFS}/etc/registry_htpasswd", f"admin:{password}\n")
    _write(first.rootfs, "/root/.sealos/hand/Clusterfile", "spec:\n  ssh:\n    passwd: in-the-clusterfile\n")
    first.exec(f"ln -s {ROOTFS}/registry /var/lib/registry")
    hosts[0].script("init-registry")

    def prepare(host):
        host.machine.exec(f"printf '%s\\n' '{first.address} sealos.hub' '{first.address} apiserver.cluster.local' >>/etc/hosts")
        for script in ("init-cri", "init"):
            if script in host.labels:
                host.script(script)

    _on_all(hosts, prepare)
    cluster = _kubeadm(site, machines, len(control_plane), version, "apiserver.cluster.local", "Never")
    for machine in machines[1 : len(control_plane)]:
        machine.exec(
            f"sed 's/.* apiserver.cluster.local/{machine.address} apiserver.cluster.local/' /etc/hosts >/tmp/h && cat /tmp/h >/etc/hosts"
        )
    return cluster


def by_kubeadm(site, control_plane, workers, version, endpoint="", *, unusual=False):
    """Returns the cluster. Its hosts have held packages, a timer, and a mirror for container images on the first one.

    `unusual`: also with all that `unusual_cluster` sets up.
    """
    machines = [site.lab.machines[name] for name in (*control_plane, *workers)]
    image, first, content = build("rough", version), machines[0], site.folder / "rough"
    unpack(image, content)
    render(content, {**config(image)["env"], "sharedKernel": "true", "SEALOS_SYS_KUBE_VERSION": version, "SEALOS_SYS_RUN_MODE": "master"})
    packages = _packages(site.folder / "packages", content, config(image)["env"]["sandboxImage"])
    _start_mirror(first, content)

    def prepare(machine):
        subprocess.run(["cp", *packages, content / "scripts/kubelet-pre-start.sh", machine.rootfs / "root"], check=True)
        use_mirror(machine, first)
        _write(
            machine.rootfs, "/etc/systemd/system/k8s-certs-renew.timer", "[Timer]\nOnCalendar=yearly\n[Install]\nWantedBy=timers.target\n"
        )
        _write(machine.rootfs, "/etc/default/kubelet", "KUBELET_EXTRA_ARGS=--max-open-files=999999\n")
        _write(machine.rootfs, "/etc/sysctl.d/k8s.conf", "net.ipv4.ip_forward = 1\n")
        machine.exec("sysctl -q -p /etc/sysctl.d/k8s.conf")
        machine.exec(
            "cd /root && bash kubelet-pre-start.sh && dpkg --force-confold -i *.deb && rm *.deb && apt-mark hold kubelet", timeout=180
        )
        machine.exec("systemctl enable --now containerd && systemctl enable kubelet k8s-certs-renew.timer")
        if endpoint:
            machine.exec(f"echo '{first.address} {endpoint}' >>/etc/hosts")
        if unusual:
            unusual_cluster.prepare(machine, machines[: len(control_plane)])

    _on_all(machines, prepare)
    endpoint = unusual_cluster.FLOATING if unusual else endpoint
    return _kubeadm(site, machines, len(control_plane), version, endpoint, "IfNotPresent", unusual=unusual)


def use_mirror(machine, first, registries=("registry.k8s.io", "mirror.example:5000")):
    """Lets containerd pull from the mirror, as an administrator would on each machine."""
    url = f'"http://{first.address}:{MIRROR_PORT}"'
    for registry in registries:
        _write(machine.rootfs, f"/etc/containerd/certs.d/{registry}/hosts.toml", f"server = {url}\n[host.{url}]\n")


def _start_mirror(machine, content):
    folder = machine.rootfs / "srv/mirror"
    folder.mkdir(parents=True)
    subprocess.run(["cp", "-a", content / "registry/docker", content / "cri/registry", folder], check=True)
    for name in APPLICATIONS:
        image, target = build(name, ""), machine.rootfs / "root" / name
        unpack(image, target)
        render(target, {**config(image)["env"], "registryDomain": "mirror.example", "PATH": ""})
        subprocess.run(["cp", "-a", target / "registry/docker", folder], check=True)
    settings = {"version": "0.1", "storage": {"filesystem": {"rootdirectory": "/srv/mirror"}}, "http": {"addr": f":{MIRROR_PORT}"}}
    _write(folder, "config.yml", yaml.safe_dump(settings))
    machine.exec("systemd-run --unit mirror /srv/mirror/registry serve /srv/mirror/config.yml")


def _packages(folder, content, pause):
    """Two Debian packages with the paths of pkgs.k8s.io and of Debian's containerd. Removing one stops its service."""
    kubelet, containerd = folder / "kubelet", folder / "containerd"
    _write(kubelet, f"{_UNITS}/kubelet.service", _KUBELET)
    _write(kubelet, f"{_UNITS}/kubelet.service.d/10-kubeadm.conf", _DROP_IN)
    _write(kubelet, "/etc/default/kubelet", "KUBELET_EXTRA_ARGS=\n")
    _write(kubelet, "DEBIAN/conffiles", "/etc/default/kubelet\n")
    subprocess.run(["cp", "-a", content / "bin", kubelet / "usr"], check=True)
    _write(containerd, f"{_UNITS}/containerd.service", (content / "etc/containerd.service").read_text())
    _write(containerd, "/etc/containerd/config.toml", _CONTAINERD.format(pause=pause))
    _write(containerd, "DEBIAN/conffiles", "/etc/containerd/config.toml\n")
    subprocess.run(["tar", "-xzf", content / "cri/cri-containerd.tar.gz", "-C", containerd], check=True)
    for root in (kubelet, containerd):
        _write(root, "DEBIAN/control", f"Package: {root.name}\nVersion: 1\nArchitecture: all\nMaintainer: lab\nDescription: for tests\n")
        _write(root, "DEBIAN/prerm", f"#!/bin/sh\nsystemctl stop {root.name}\n").chmod(0o755)
        subprocess.run(["dpkg-deb", "-Znone", "--build", root], check=True, capture_output=True)
    return sorted(folder.glob("*.deb"))


def _kubeadm(site, machines, control_plane, version, endpoint, policy, *, unusual=False):
    advertised = unusual_cluster.private_address if unusual else lambda machine: machine.address
    first, api = machines[0], {"apiVersion": "kubeadm.k8s.io/v1beta3"}
    for machine in machines:  # a pull that misses the mirror or the image service stays on the machine
        machine.exec("echo '127.0.0.1 registry.k8s.io' >>/etc/hosts")
    registration = {"imagePullPolicy": policy, **({"taints": []} if len(machines) == 1 else {})}
    settings = {"kubernetesVersion": version, "networking": {"podSubnet": "100.64.0.0/10", "serviceSubnet": "10.96.0.0/22"}}
    settings |= {"apiServer": unusual_cluster.API_SERVER} if unusual else {}
    documents = [
        {**api, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": advertised(first)}, "nodeRegistration": registration},
        {**api, "kind": "ClusterConfiguration", **settings, **({"controlPlaneEndpoint": f"{endpoint}:6443"} if endpoint else {})},
        {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", **LAB_KUBEADM["kubelet"]},
        {"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", **LAB_KUBEADM["kubeProxy"]},
    ]
    _write(first.rootfs, "/root/kubeadm.yaml", yaml.safe_dump_all(documents))
    first.exec(f"kubeadm init --config /root/kubeadm.yaml {_IGNORE}", timeout=400)
    first.exec(f"{KUBECTL} apply -f /root/lab-cni/manifests/lab-cni.yaml")
    token = first.exec("kubeadm token create").stdout.decode().strip()
    discovery = {"apiServerEndpoint": f"{endpoint or first.address}:6443", "token": token, "unsafeSkipCAVerification": True}

    def join(machine):
        document = {**api, "kind": "JoinConfiguration", "discovery": {"bootstrapToken": discovery}, "nodeRegistration": registration}
        if machine in machines[:control_plane]:
            document["controlPlane"] = {"localAPIEndpoint": {"advertiseAddress": advertised(machine)}}
            keys = first.exec("cd /etc/kubernetes && tar -c pki/ca.* pki/sa.* pki/front-proxy-ca.* pki/etcd/ca.*").stdout
            machine.exec("mkdir -p /etc/kubernetes && tar -x -C /etc/kubernetes", input=keys)
        _write(machine.rootfs, "/root/kubeadm.yaml", yaml.safe_dump(document))
        machine.exec(f"kubeadm join --config /root/kubeadm.yaml {_IGNORE}", timeout=400)

    _on_all(machines[control_plane:], join)
    for machine in machines[1:control_plane]:
        join(machine)
    for machine in machines[:control_plane]:
        machine.exec(f"sed -i 's/^    - kube-apiserver$/&\\n    - {FLAG}/' /etc/kubernetes/manifests/kube-apiserver.yaml")
    for machine in machines[:control_plane]:
        wait_for("the edited API server", lambda machine=machine: has_flag(machine) and _ready(machine), 300, 2)
    admin = first.exec(f"sed 's#server: .*#server: https://{first.address}:6443#' /etc/kubernetes/admin.conf").stdout.decode()
    admin = admin.replace("    server: ", "    tls-server-name: kubernetes\n    server: ")
    cluster = Cluster(_write(site.folder, "foreign.kubeconfig", admin))
    cluster.kubectl("apply", "-f", "-", stdin=(first.rootfs / "root/hello/manifests/hello.yaml").read_text())
    wait_for("all pods", lambda: all_pods_ready(cluster), 300, 2)
    return cluster


def _ready(machine):
    return machine.exec(f"curl -fsk https://{machine.address}:6443/readyz", check=False).returncode == 0


def has_flag(machine):
    """True if the API server that runs has the flag."""
    process = "$(grep -l -x kube-apiserver /proc/[0-9]*/comm | sed s/comm/cmdline/)"
    return FLAG in machine.exec(f"cat /dev/null {process}", check=False).stdout.decode()


def all_pods_ready(cluster):
    """True if hello runs, and every pod is ready."""
    pods = cluster.get("pods", "-A")["items"]
    ready = all(any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", [])) for pod in pods)
    return ready and any(pod["metadata"]["name"].startswith("hello") for pod in pods)


def look(site, first="m1", **options):
    """Runs `sealcluster adopt`."""
    flags = ["--user", site.lab.machines[first].user, "--key", str(site.key), "--state", str(site.folder / "state")]
    return site.cli("adopt", "--master", site.lab.machines[first].address, "--name", "ha", *flags, **options)
