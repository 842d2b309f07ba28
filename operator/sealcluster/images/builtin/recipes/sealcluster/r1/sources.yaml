# The code, the chart and the lock of wheels are those of the SealCluster that follows this recipe, so it builds only its own version.
sealcluster:
  containers:
    python: docker.io/library/python:3.11.17-slim-bookworm
