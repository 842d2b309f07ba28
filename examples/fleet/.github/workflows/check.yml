name: check

on:
  pull_request:
    types: [opened, reopened, synchronize, labeled, unlabeled]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          # GitHub checks out the merge of the pull request. Its first parent is the target branch.
          fetch-depth: 0
          persist-credentials: false
      - name: Install the version that the operator has
        env:
          WHEEL: ${{ vars.WHEEL_URL }}
        run: pipx install "${WHEEL:?set the repository variable WHEEL_URL to the URL of the wheel}"
      - name: Check the change
        env:
          # This label of the pull request says that a large removal is intended.
          ALLOW: ${{ contains(github.event.pull_request.labels.*.name, 'remove-hosts') && 'yes' || '' }}
        run: ./check.sh HEAD^ ${ALLOW:+--allow-removals}
