"""The engine reconciles one cluster: it observes, plans, runs actions and reports."""

from sealcluster.engine.engine import Engine
from sealcluster.engine.ports import Desired, Ports
from sealcluster.status.report import Report

__all__ = ["Desired", "Engine", "Ports", "Report"]
