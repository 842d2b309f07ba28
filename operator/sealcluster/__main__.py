"""`python -m sealcluster`."""

from sealcluster.cli.start import main

main()
