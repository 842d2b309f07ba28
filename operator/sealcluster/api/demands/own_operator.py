"""What SealCluster's operator demands as an add-on."""

import functools
import json

from sealcluster.api.built_in import CHART
from sealcluster.api.demands.base import Demands
from sealcluster.api.validation.values_schema import Schema


class OwnOperator(Demands):
    """Its values are those of its Helm chart."""

    def schema(self) -> Schema:
        """Return the chart's own schema."""
        return _chart_schema()


@functools.cache
def _chart_schema() -> Schema:
    schema: Schema = json.loads((CHART / "values.schema.json").read_text("utf-8"))
    return schema
