"""For any template, the interpreter ends soon with text or a TemplateError, and agrees with Go."""

import time
from collections.abc import Mapping

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sealcluster.render.gotemplate.template import TemplateError, render
from unit.properties.strategies import FUZZ, quick
from unit.render.gotemplate_go import ask
from unit.render.gotemplate_strategies import DATA, broken, templates


def _outcome(template: str, data: Mapping[str, object]) -> dict[str, str]:
    try:
        return {"out": render(template, data, name="t")}
    except TemplateError as error:
        return {"err": str(error)}


@given(st.one_of(templates(), broken(), st.text(max_size=60)), DATA)
@settings(max_examples=100, deadline=None)
def test_ends_with_text_or_template_error(limit, template: str, data: dict[str, object]) -> None:
    started = time.monotonic()
    assert _outcome(template, data).keys() <= {"out", "err"}
    limit(time.monotonic() - started, 5)


# Where Go has an answer and we refuse on purpose. Each phrase is one of our messages.
_REFUSED_ON_PURPOSE = (
    "printf:",  # Go prints a complaint such as %!d(string=x) into the file
    "calling index: len of",
    "is not supported",
    "unsupported",
    "a map's index must be a string",
)


def _agree(template: str, data: Mapping[str, object], ours: Mapping[str, str], go: Mapping[str, str]) -> bool:
    if "err" in ours and "out" in go:
        return any(phrase in ours["err"] for phrase in _REFUSED_ON_PURPOSE)
    return ours == go if "out" in ours else "err" in go


@pytest.mark.thorough
@pytest.mark.parametrize(
    "template",
    [
        "{{ 1 |}}",
        '{{ ("a" | upper | ) }}',
        "{{ if 1 | }}a{{ end }}",
        "{{ 1 | | }}",
        "{{ | }}",
        "{{ (1 | }}",
        "{{/*/ a */}}",
        "{{/*/}}",
        "{{ .5 }}",
        '{{ index "a" 0 }}',
        "{{ range 2 }}a{{ end }}",
    ],
)
@pytest.mark.binaries
def test_agrees_with_go_on_rare_forms(template: str) -> None:
    (go,) = ask("goref", [{"template": template, "data": {}}])
    assert isinstance(go, dict)
    assert _agree(template, {}, _outcome(template, {}), go)


@pytest.mark.thorough
@pytest.mark.binaries
def test_agrees_with_go() -> None:
    cases: list[tuple[str, dict[str, object]]] = []

    # make fuzz may meet a known difference: we refuse a few mistakes that Go lets pass, mostly in branches that do not run.
    @given(templates() | broken(), DATA)
    @settings(quick, max_examples=FUZZ or 200)
    def collect(template: str, data: dict[str, object]) -> None:
        cases.append((template, data))

    collect()
    answers = ask("goref", [{"template": template, "data": data} for template, data in cases])
    rendered = 0
    for (template, data), go in zip(cases, answers, strict=True):
        ours = _outcome(template, data)
        assert isinstance(go, dict)
        rendered += "out" in ours
        assert _agree(template, data, ours, go), f"{template!r} with {data!r}: {ours} but Go says {go}"
    assert rendered > len(cases) // 10
