# Changes a control-plane host to other CAs.
# Uses: etcd kubeadm
# Inputs: containers in/ca in/files
put_all "$R" || fail "writing the certificate authorities: the disk may be full"
trust_in_kubeconfigs
restart_containers

# `kubeadm join` by hand finds the CA in this ConfigMap.
kubectl="kubectl --kubeconfig $R/etc/kubernetes/admin.conf -n kube-public"
tries=0
until $kubectl get configmap cluster-info --ignore-not-found -o yaml >in/cluster-info 2>in/error; do
	tries=$((tries + 1))
	[ "$tries" -lt 60 ] || fail "reading the ConfigMap cluster-info: $(tail -n 1 in/error)"
	sleep 1
done
if [ -s in/cluster-info ] && ! grep -q -F "$(cat in/ca)" in/cluster-info; then
	sed "s#certificate-authority-data: .*#certificate-authority-data: $(cat in/ca)#" in/cluster-info | $kubectl replace -f - >/dev/null 2>in/error ||
		fail "writing the ConfigMap cluster-info: $(tail -n 1 in/error)"
fi
