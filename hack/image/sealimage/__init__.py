"""Makes a release: the operator's image as SealCluster assembles it, the chart, the wheel, and programs for Linux."""
