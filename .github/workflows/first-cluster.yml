# All other tests take the built-in images from a mirror. This one meets the real download sites, and a stock Ubuntu.
name: first-cluster

on:
  schedule:
    - cron: "23 4 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  first-cluster:
    # The runner becomes the cluster's only host. Never name a runner of your own here: the script undoes nothing.
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - run: sudo --set-home hack/first-cluster.sh --disposable-machine
