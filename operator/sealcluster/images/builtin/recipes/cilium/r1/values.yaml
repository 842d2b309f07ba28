# Whether Cilium implements Services itself. A cluster without kube-proxy needs that.
replaceKubeProxy: false
# Further values for Cilium's Helm chart.
chartValues: {}
