#!/usr/bin/env bash
# Does what a new user does, against the real download sites: it installs SealCluster, checks the sources of the built-in images, and
# creates a cluster on this very machine with the README's command. Then it tries a NetworkPolicy, and lets the cluster manage itself.
#
# It removes Docker and Podman, lets root log in over SSH, and undoes nothing. So it is only for a machine that is thrown away afterwards.
#
#   first-cluster.sh --disposable-machine [ARGUMENT...]
#
# The arguments are added to `sealcluster run`, and the words in CHECK_ARGUMENTS to `sealcluster image check`.
set -euo pipefail

step() { printf '\n== %s\n' "$*"; }

refuse() {
  printf 'first-cluster.sh: %s\n' "$*" >&2
  exit 2
}

fail() {
  printf 'first-cluster.sh: %s\n' "$*" >&2
  exit 1
}

install_sealcluster() {
  python3 -m venv ~/sealcluster-venv
  PATH=~/sealcluster-venv/bin:$PATH
  pip install --quiet "$(dirname "$(readlink -f "$0")")/.."
}

# GitHub's runners come with both engines, and preflight refuses a host that has what they leave.
remove_container_engines() {
  local package
  if systemctl is-active --quiet docker.socket; then systemctl stop docker.socket; fi
  for package in docker-ce containerd.io podman; do
    if dpkg --status "$package" >/dev/null 2>&1; then DEBIAN_FRONTEND=noninteractive apt-get purge --yes "$package"; fi
  done
  rm -rf /run/docker.sock /etc/containerd /var/lib/containerd /etc/cni/net.d
  if [ -e /sys/class/net/docker0 ]; then ip link delete docker0; fi
  iptables --wait --policy FORWARD ACCEPT # Docker has set it to DROP
}

allow_login_as_root() {
  install -d -m 0700 ~/.ssh
  [ -e ~/.ssh/id_ed25519 ] || ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
  printf '\n%s\n' "$(ssh-keygen -y -f ~/.ssh/id_ed25519)" >>~/.ssh/authorized_keys
  systemctl start ssh.service
}

own_address() { ip -4 -oneline address show scope global | awk 'NR == 1 { sub("/.*", "", $4); print $4 }'; }

# The machine is gone before anybody reads the log. A command that fails here must not hide the output of the next.
show_evidence() {
  set +e
  step "What the machine says about the failure"
  sealcluster status
  journalctl --no-pager --lines 100 --unit containerd --unit kubelet
}

# await WHAT COMMAND...: waits until the command succeeds.
await() {
  local what=$1 deadline=$((SECONDS + 180))
  shift
  until "$@"; do
    ((SECONDS < deadline)) || fail "waiting for $what: it took more than three minutes"
    sleep 3
  done
}

# GitHub's runners have a runc in /usr/local/bin. A shim takes the first one on its PATH.
show_runc() {
  local shim path runc
  shim=$(pidof -s containerd-shim-runc-v2)
  path=$(tr '\0' '\n' <"/proc/$shim/environ" | sed -n 's/^PATH=//p')
  runc=$(PATH=$path command -v runc)
  printf 'pods are started by %s\n' "$runc"
  "$runc" --version
  [ "$runc" = /usr/bin/runc ] || fail "that is not the runc of the built-in image"
}

# Some builds of busybox crash at the option -T of their wget.
is_admitted() { kubectl exec client -- busybox timeout 3 busybox wget -q -O /dev/null "$1"; }

# The second command tells a blocked request from a client that does not work.
is_blocked() { ! is_admitted "$1" && kubectl exec client -- busybox true; }

# The cluster's registry has this image for the add-on local-path.
try_network_policy() {
  local url pod=(--image=docker.io/library/busybox:1.37.0 --command -- busybox)
  kubectl run server "${pod[@]}" httpd -f -p 8080 -h /etc
  kubectl run client "${pod[@]}" sleep 3600
  kubectl wait --for=condition=Ready --timeout=3m pod server client
  url=http://$(kubectl get pod server --output 'jsonpath={.status.podIP}'):8080/hostname
  await "an answer of the server" is_admitted "$url"
  kubectl create --filename - <<'END'
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: deny-all}
spec: {podSelector: {matchLabels: {run: server}}, policyTypes: [Ingress]}
END
  await "the NetworkPolicy to block the client" is_blocked "$url"
  kubectl delete networkpolicy deny-all
  await "an answer without the NetworkPolicy" is_admitted "$url"
  kubectl delete pod server client --now
}

[ "${1:-}" = --disposable-machine ] || refuse "this changes the machine for good; pass --disposable-machine if it is thrown away afterwards"
shift
[ "$(id -u)" = 0 ] || refuse "run it as root, with sudo --set-home"

step "Install SealCluster, unless it is on the PATH"
command -v sealcluster || install_sealcluster
sealcluster version

step "Check the sources of the built-in images"
read -r -a check_arguments <<<"${CHECK_ARGUMENTS:-}"
sealcluster image check "${check_arguments[@]}"

step "Make this machine a bare host"
remove_container_engines
allow_login_as_root
address=$(own_address)
[ -n "$address" ] || refuse "this machine has no IPv4 address besides loopback"

step "Create the cluster"
trap '[ $? = 0 ] || show_evidence' EXIT
sealcluster run --masters "$address" --with standard "$@"

step "Use the cluster"
(umask 077 && sealcluster kubeconfig >~/kubeconfig)
export KUBECONFIG=~/kubeconfig
kubectl wait --for=condition=Ready --timeout=2m nodes --all
await "metrics" kubectl top nodes # metrics-server has figures only after its second scrape
kubectl get pods --all-namespaces
sealcluster status --exit-code

step "Show which runc runs"
show_runc

step "Block a request with a NetworkPolicy"
try_network_policy

step "Let the cluster manage itself"
sealcluster run --self-managed --key ~/.ssh/id_ed25519 # the machine is thrown away with its key
kubectl wait --for=condition=Ready --timeout=5m --namespace sealcluster-system sealcluster default
sealcluster status --exit-code
