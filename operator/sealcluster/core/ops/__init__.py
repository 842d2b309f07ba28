"""Operations on a host, as typed values. Each is declared once, on its class (see `declaration`).

Every operation is idempotent unless its docstring says otherwise. The host adapter runs its script.
"""

# ruff: noqa: F403 - a new operation needs no line here
from sealcluster.core.ops.addresses import *
from sealcluster.core.ops.certificates import *
from sealcluster.core.ops.content import *
from sealcluster.core.ops.declaration import *
from sealcluster.core.ops.etcd import *
from sealcluster.core.ops.firewall import *
from sealcluster.core.ops.hosts import *
from sealcluster.core.ops.inputs import *
from sealcluster.core.ops.jobs import *
from sealcluster.core.ops.kubeadm import *
from sealcluster.core.ops.safeguards import *
