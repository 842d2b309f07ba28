"""Files that people type are read as they look, or refused with the cause."""

import io

import pytest

from sealcluster.readers import user_text, user_yaml

TEXT = "name: é\nkey: value\n"
ALIASES = "a0: &a0 [x,x,x,x,x,x,x,x,x]\n" + "".join(f"a{n}: &a{n} [{f'*a{n - 1},' * 9}]\n" for n in range(1, 10))
MERGES = "a0: &a0 {a: b}\n" + "".join(f"a{n}: &a{n} {{<<: [{f'*a{n - 1},' * 9}]}}\n" for n in range(1, 10))
NESTED_ALIASES = "a0: &a0 []\n" + "".join(f"a{n}: &a{n} [*a{n - 1}]\n" for n in range(1, 200))


@pytest.mark.parametrize("newline", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le"])
def test_text_with_a_byte_order_mark_and_any_line_break_is_the_same(encoding, newline):
    assert user_text.read_from(io.BytesIO(("\ufeff" + TEXT.replace("\n", newline)).encode(encoding))) == TEXT


def test_joined_files_lose_every_byte_order_mark():
    assert user_text.read_from(io.BytesIO(TEXT.encode("utf-8-sig") * 2)) == TEXT * 2


@pytest.mark.parametrize(
    ("data", "says"),
    [
        (b"a\n" + TEXT.encode("cp1252"), "line 2 is not UTF-8 text"),
        (TEXT.encode() + bytes(512), "not a text file"),
        (b"a" * (user_text.MAX_BYTES + 1), "longer than 4 MiB"),
    ],
    ids=["Windows-1252", "zeros after a crash", "too long"],
)
def test_other_bytes_are_refused_with_the_cause(data, says):
    with pytest.raises(ValueError, match=says):
        user_text.read_from(io.BytesIO(data))


@pytest.mark.parametrize("typed", ["012345", "1.10", "yes", "off", "null", "0x1F", "1_000", "22:22", "2026-01-01", "=", "7"])
def test_data_stays_as_typed(typed):
    assert user_yaml.load(f"stringData:\n  a: {typed}\ndata:\n  {typed}: b\n") == [{"stringData": {"a": typed}, "data": {typed: "b"}}]


def test_data_that_is_null_is_absent():
    assert user_yaml.load("data: null\ncommand: ~\nextraArgs:") == [{"data": None, "command": None, "extraArgs": None}]


def test_the_values_of_a_chart_keep_their_types_under_any_name():
    (document,) = user_yaml.load("values: {data: {enabled: false, replicas: 3}, command: null, tag: 1.10}")
    assert document == {"values": {"data": {"enabled": False, "replicas": 3}, "command": None, "tag": "1.10"}}


@pytest.mark.parametrize(("typed", "value"), [("no", False), ("Off", False), ("YES", True), ("on", True), ("'no'", "no")])
def test_yes_and_no_in_flags_are_booleans_as_for_kubectl(typed, value):
    (found,) = user_yaml.load(f"extraArgs: {{profiling: {typed}}}\nkubeletExtraArgs: [{{name: a, value: {typed}}}]")
    assert found == {"extraArgs": {"profiling": value}, "kubeletExtraArgs": [{"name": "a", "value": value}]}


def test_numbers_in_flags_stay_as_typed_wherever_a_conversion_would_change_them():
    (found,) = user_yaml.load("extraArgs: {a: 1.10, b: 0x1f, c: 0644, d: 2, e: false}\nExtraArgs: [{value: 1.20}]")
    assert found == {
        "extraArgs": {"a": "1.10", "b": "0x1f", "c": "0644", "d": 2, "e": False},
        "ExtraArgs": [{"value": "1.20"}],
    }


def test_other_values_are_those_of_json_and_no_number_is_octal():
    (found,) = user_yaml.load("[22, 022, 1:30, 0.80, no, ~, 2026-01-01T00:00:00Z, .inf, '1']")
    assert found == [22, "022", "1:30", 0.8, False, None, "2026-01-01T00:00:00Z", ".inf", "1"]


def test_anchors_and_merge_keys_work():
    (found,) = user_yaml.load("a: &a {x: 1, y: 1}\nb: &b {x: 2, z: 2}\nc: {y: 3, <<: [*a, *b]}")
    assert found["c"] == {"x": 1, "y": 3, "z": 2}


def test_a_key_may_repeat_its_own_value():
    assert user_yaml.load("a: 1\na: 1") == [{"a": 1}]


def test_the_items_of_a_list_are_documents():
    assert user_yaml.load("kind: List\nitems: [{kind: A}, {kind: B}]\n---\n---\nkind: C") == [{"kind": k} for k in "ABC"]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("- name: a\n  port: 1\n  name: s3cret", "line 3: the key 'name' is already in line 1"),
        ("a: [1]\na: [2]", "line 2: the key 'a' is already in line 1"),
        ("1: a\n'1': b", "the key '1' is already"),
        ("a:\n\tb: s3cret", "line 2: .*not with tabs"),
        ("a:\n\u00a0\u00a0b: s3cret", "line 2: .*no-break space"),
        ("a:\u00a0s3cret\nb: c", "line 1: .*no-break space"),
        ("```yaml\na: s3cret\n```", "line 1: .*Markdown"),
        ("a: \u201cs3cret\u201d", "line 1: .*typographic quotes"),
        ("a: !s3cret", "line 1: a value that begins with ! must be in quotes"),
        ("a: *s3cret", "line 1: invalid YAML"),
        ("a: {{ s3cret }}", "must be in quotes"),
        ("a: !!int s3cret", "no valid int"),
        ("a: {<<: s3cret}", "needs a map"),
        ("a: \x07", "control character"),
        (ALIASES, "too many values"),
        (MERGES, "too many values"),
        (NESTED_ALIASES, "nested too deeply"),
        ("[" * 300 + "]" * 300, "nested too deeply"),
        ("&a {a: *a}", "refers to itself"),
        pytest.param("[" + "x," * 300_000 + "]", "too many values", marks=pytest.mark.thorough),
    ],
    ids=lambda value: ascii(value[:30]),
)
def test_what_would_be_misread_or_is_too_large_is_refused(text, says):
    with pytest.raises(user_yaml.Unreadable, match=says) as refusal:
        user_yaml.load(text)
    assert "s3cret" not in str(refusal.value)
