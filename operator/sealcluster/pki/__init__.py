"""The cluster's CAs and certificates: which ones a control-plane host needs, and signing requests from hosts."""
