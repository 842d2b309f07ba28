# Built by `make check` with --strict: a broken link, a page without a place and an unknown anchor are errors. Nothing is fetched, neither
# while building nor while reading.
site_name: SealCluster
docs_dir: docs
site_dir: build/site
use_directory_urls: false
theme:
  name: material
  font: false
  features: [content.code.copy, navigation.sections, toc.follow]
extra_css: [style.css]
plugins: [search]
markdown_extensions:
- attr_list
- pymdownx.highlight
- pymdownx.superfences
- tables
- toc: {permalink: true}
validation:
  nav: {omitted_files: warn, not_found: warn, absolute_links: warn}
  links: {not_found: warn, anchors: warn, absolute_links: warn, unrecognized_links: warn}
nav:
- Home: index.md
- Disaster recovery: disaster-recovery.md
- Start:
  - Support and limits: choosing.md
  - Quickstart: quickstart.md
  - A cluster from Git: argocd-tutorial.md
  - Concepts: concepts.md
  - Production checklist: production.md
  - Coming from sealos: from-sealos.md
  - Adopt a running cluster: adoption.md
- Install:
  - Releases: releases.md
  - The operator: operator.md
  - A cluster that manages itself: self-managed.md
  - Air gap: airgap.md
  - Without the sources of images: kept-images.md
  - GitOps: gitops.md
  - Many clusters in Git: fleet.md
  - Upgrading SealCluster: upgrading.md
- Prepare:
  - Hosts: hosts.md
  - SSH: ssh.md
  - Addresses: addresses.md
  - Control-plane address: control-plane-address.md
  - Pod network: pod-network.md
  - Hardening: security.md
- Run workloads:
  - Add-ons: add-ons.md
  - Changes of add-ons: add-on-changes.md
  - Storage: storage.md
  - Ingress and load balancers: ingress.md
  - Certificates from cert-manager: cert-manager.md
  - Private registries: registries.md
  - Logins for people: logins.md
- Operate:
  - Change a running cluster: operations.md
  - Stay current: upgrade-command.md
  - Upgrades and settings: upgrades.md
  - Dead hosts: dead-hosts.md
  - Kubelet settings: kubelet.md
  - Certificates: certificates.md
  - Backups: backups.md
  - Delete a cluster: delete.md
- Diagnose:
  - Troubleshooting: troubleshooting.md
  - Runbooks: runbooks.md
  - Live page: ui.md
- Reference:
  - Command line: cli.md
  - API: api.md
  - Reasons: reasons.md
  - Metrics: metrics.md
  - Cluster images: images.md
  - Making a cluster image: making-images.md
  - Performance: performance.md
- Design notes:
  - Architecture: design/architecture.md
  - Threat model: design/threat-model.md
  - Simulation: design/simulation.md
  - Tests on lab machines: design/testing.md
  - Exact rules:
    - Hosts: design/hosts.md
    - Operator: design/operator.md
    - Self-management: design/self-management.md
    - Registry and image cache: design/registry.md
    - Network health checks: design/network-checks.md
    - Conversion: design/conversion.md
    - Charts and values: design/charts.md
    - Changes of add-ons: design/add-on-changes.md
    - Upgrades and rollouts: design/rollouts.md
    - Choice of versions: design/version-choice.md
    - Kubelet and etcd settings: design/settings.md
    - Node fencing: design/fencing.md
    - Snapshots and restores: design/recovery.md
    - Image format: design/image-format.md
