# Wave 1: a Job that needs the new cluster. It runs in the management cluster and uses the kubeconfig that the operator
# wrote to the Secret demo-kubeconfig.
apiVersion: batch/v1
kind: Job
metadata:
  name: demo-smoke
  annotations:
    argocd.argoproj.io/sync-wave: "1"
spec:
  backoffLimit: 3
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: kubectl
        image: registry.example/kubectl:v1.37.3
        args: [--kubeconfig=/kubeconfig/value, wait, --for=condition=Ready, node, --all, --timeout=5m]
        volumeMounts:
        - {name: kubeconfig, mountPath: /kubeconfig, readOnly: true}
      volumes:
      - name: kubeconfig
        secret: {secretName: demo-kubeconfig}
