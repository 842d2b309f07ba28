name: check

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

# A newer commit of a pull request cancels the run of the older one.
concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container:
      # Debian 12 with Go, make, OpenSSH and OpenSSL. Its Python is 3.11, the oldest that SealCluster supports.
      image: golang:1.26-bookworm
      # Tests start processes that outlive their parents. Without an init process, these would remain as zombies.
      options: --init
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - name: Install Python
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends python3 python3-venv
      - run: make check
