"""Faults that keep pods from starting on lab machines, and the checks that follow each: the status names it, and a real pod starts again."""

import json
import re
import time
from dataclasses import dataclass

from labkit.product import wait_for

TWO_MINUTES, FIVE_MINUTES = 120, 300
RESTRICTED = {
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "runAsNonRoot": True,
    "runAsUser": 65535,
    "seccompProfile": {"type": "RuntimeDefault"},
}


@dataclass(frozen=True)
class Fault:
    """A command that breaks a host, and a pattern for the words with which the status must name it."""

    command: str
    words: str
    within: int = TWO_MINUTES
    """Five minutes for what only starting a pod can show."""
    undo: str = ""
    """The command of a person, for what no repair ends."""


def _hang(unit):
    return Fault(f"systemctl kill --kill-whom=main -s STOP {unit}", f"{unit}.service runs but does not answer")


def _hang_container(name):
    process = f"$(crictl inspect -o go-template --template '{{{{.info.pid}}}}' $(crictl ps -q --name '^{name}$'))"
    return Fault(f"kill -STOP {process}", f"{name} runs but does not answer", FIVE_MINUTES)


def _crash(unit, damage, words):
    return Fault(
        f"systemctl stop {unit}; {damage}; systemctl start --no-block {unit}",
        f"{unit}.service (does not stay up|runs but does not answer): .*({words})",
    )


def _cut_off(path):
    return f"head -c 200000 {path} >/root/cut && chmod 755 /root/cut && mv /root/cut {path}"


_SUBNET = "net=$(sed -n 's/^FLANNEL_SUBNET=\\(.*\\)\\.1\\/24/\\1/p' /run/flannel/subnet.env)"
_LEAK = "for n in $(seq 2 254); do [ -e $net.$n ] || { printf '%064x\\r\\neth0' $n >$net.$n; touch -d '1 hour ago' $net.$n; }; done"
# A test pod that runs meanwhile would free its address afterwards, and one address is enough for the next pod.
_WITHOUT_TEST_POD = "exec 7>>/run/sealcluster-tests/pod-network.lock && flock 7"
_BOLT = "/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db"
_FLAGS = "/var/lib/kubelet/kubeadm-flags.env"
FAULTS = {
    "hung-containerd": _hang("containerd"),
    # Like kubernetes/kubernetes#75846.
    "hung-kubelet": _hang("kubelet"),
    "hung-kube-proxy": _hang_container("kube-proxy"),
    "hung-haproxy": _hang_container("kube-sealcluster-haproxy"),
    "hung-cni-plugin": Fault(
        "mkdir -p /var/lib/cni/networks/cbr0 && systemd-run --collect --unit=cni-lock flock /var/lib/cni/networks/cbr0/lock sleep infinity",
        "a pod gets no network: .*host-local waits for a lock",
        FIVE_MINUTES,
        undo="systemctl stop cni-lock",
    ),
    "mistyped-kubelet-flag": Fault(
        f"""sed -i 's/ARGS="/&--max-podz=50 /' {_FLAGS} && systemctl restart --no-block kubelet""",
        "kubelet.service does not stay up: .*unknown flag: --max-podz",
        undo=f"sed -i 's/--max-podz=50 //' {_FLAGS} && systemctl restart kubelet",
    ),
    "empty-kubelet-conf": _crash("kubelet", ": >/etc/kubernetes/kubelet.conf", "kubeconfig|configuration"),
    # Like kubernetes/kubernetes#73779, where the file is missing.
    "empty-kubelet-config": _crash("kubelet", ": >/var/lib/kubelet/config.yaml", "config.yaml"),
    # Like kubernetes/kubernetes#34956, with another file name.
    "empty-client-certificate": _crash("kubelet", ": >/var/lib/kubelet/pki/kubelet-client-current.pem", "kubeconfig|cert"),
    # Like kubernetes/kubernetes#54022, on a new host.
    "missing-ca": _crash("kubelet", "rm /etc/kubernetes/pki/ca.crt", "ca.crt"),
    # Like confidential-containers/operator#305, where an edit has broken the file.
    "zeroed-containerd-config": _crash("containerd", "head -c 900 /dev/zero >/etc/containerd/config.toml", "toml|TOML"),
    # Like kubernetes/kubernetes#84783.
    "damaged-checkpoint": _crash("kubelet", "echo '{\"pol' >/var/lib/kubelet/cpu_manager_state", "checkpoint"),
    "damaged-containerd-database": _crash("containerd", f"dd if=/dev/urandom of={_BOLT} bs=4096 count=8 conv=notrunc", "database|bolt"),
    "damaged-runc": Fault(_cut_off("/usr/bin/runc"), "a pod cannot start: .*runc", FIVE_MINUTES),
    # Like cilium/cilium#29461.
    "damaged-cni-plugin": Fault(_cut_off("/opt/cni/bin/portmap"), "a pod gets no network: .*portmap", FIVE_MINUTES),
    "leaked-addresses": Fault(
        f"{_SUBNET}; {_WITHOUT_TEST_POD} && cd /var/lib/cni/networks/cbr0 && {_LEAK}", "a pod gets no network: .*no IP addr", FIVE_MINUTES
    ),
    # Like kubernetes/kubernetes#70202.
    "missing-subnet-env": Fault("rm /run/flannel/subnet.env", ".*subnet.env"),
    # Like containerd/containerd#11209.
    "missing-cni-configuration": Fault("rm /etc/cni/net.d/*", ".*cni plugin not initialized"),
    # Like coredns/deployment#87.
    "wrong-bridge-address": Fault(
        "ip -4 address flush dev cni0 && ip address add 10.79.255.1/24 dev cni0", "a pod gets no network: .*cni0", FIVE_MINUTES
    ),
    "damaged-etcd-database": Fault(
        "pid=$(crictl inspect -o go-template --template '{{.info.pid}}' $(crictl ps -q --name '^etcd$')) && kill -STOP $pid && "
        "truncate -s 20000 /var/lib/etcd/member/snap/db && kill -KILL $pid",
        "(etcd keeps crashing .*SIGBUS|its etcd member has damaged data)",
    ),
    "missing-resolv-conf": Fault(
        "mv /etc/resolv.conf /root", "the kubelet starts no pod without /etc/resolv.conf", undo="mv /root/resolv.conf /etc"
    ),
}


def run(here, host, command):
    """Runs a command on a machine, and returns its output."""
    return here.site.lab.machines[host].exec(command).stdout.decode()


def assert_named(here, pattern, within=TWO_MINUTES):
    """Waits until the cluster is not Ready, and a condition has these words."""
    began = time.monotonic()

    def look():
        conditions = {condition["type"]: condition for condition in here.get()["status"]["conditions"]}
        messages = (condition["message"] for condition in conditions.values() if re.search(pattern, condition["message"]))
        return conditions["Ready"]["status"] != "True" and next(messages, None)

    found = here.told(f"the status to say {pattern!r}", look, within)
    print(f"named after {time.monotonic() - began:.0f} s: {found}", flush=True)  # noqa: T201 - shown with -s


def assert_a_pod_starts(here, host):
    """Has the scheduler and the kubelet start a real pod on the host, with an image from the cluster's registry."""
    cluster, name = here.cluster(), f"judge-{host}"
    (pause,) = set(re.findall(r"""["']([^"']*/pause:[^"']+)["']""", run(here, host, "cat /etc/containerd/config.toml")))
    container = {"name": "pause", "image": pause, "imagePullPolicy": "Always", "securityContext": RESTRICTED}
    spec = {"nodeSelector": {"kubernetes.io/hostname": host}, "tolerations": [{"operator": "Exists"}], "containers": [container]}
    cluster.kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}))
    try:
        wait_for(f"a pod on {host}", lambda: cluster.get("pod", name)["status"]["phase"] == "Running", 90, every=2)
    finally:
        cluster.kubectl("delete", "pod", name, "--now")


def repairs(machines):
    """Returns the steps of repairs that have ever started, by machine."""
    journals = {name: machine.exec("cat /var/lib/sealcluster/journal", check=False).stdout.decode() for name, machine in machines.items()}
    started = {name: [line for line in text.splitlines() if " started " in line] for name, text in journals.items()}
    found = {name: re.findall(r" repair-(restart|reboot|rebuild) ", "\n".join(lines)) for name, lines in started.items()}
    return {name: steps for name, steps in found.items() if steps}
