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
- Begin:
  - Is SealCluster for you?: choosing.md
  - Quickstart: quickstart.md
  - Concepts: concepts.md
  - Coming from sealos: from-sealos.md
- Use:
  - Command line: cli.md
  - The operator: operator.md
  - Live page: ui.md
  - Operations: operations.md
  - Backups: backups.md
  - Disaster recovery: disaster-recovery.md
  - Upgrades and settings: upgrades.md
  - Upgrading SealCluster: upgrading.md
  - GitOps: gitops.md
  - Air gap: airgap.md
  - Troubleshooting: troubleshooting.md
  - Runbooks: runbooks.md
- Images:
  - Hosts: hosts.md
  - Cluster images: images.md
  - Making a cluster image: making-images.md
- Reference:
  - API: api.md
  - Reasons: reasons.md
  - Metrics: metrics.md
- Inside:
  - Architecture: architecture.md
  - Security: security.md
  - Performance: performance.md
  - Simulation: simulation.md
