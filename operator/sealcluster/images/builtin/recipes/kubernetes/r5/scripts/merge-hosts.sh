#!/usr/bin/env bash
# merge-hosts.sh OURS PRESENT [FORMER]: prints the hosts.toml OURS together with the mirrors that others have put into
# PRESENT, as Spegel does. FORMER is what we wrote last time. Changes nothing.
set -euo pipefail
export LC_ALL=C

ours=$1 present=$2 former=${3:-}
[ -f "$former" ] || former=/dev/null
# After a crash, a file may be empty or full of zeros.
grep -qsI . "$present" || exec cat "$ours"

awk '
  # Returns the URL of the server to which this heading of a table belongs.
  function url_of(heading, parts) {
    split(heading, parts, /["\047]/)
    return parts[2]
  }
  function name_of(url) {
    sub(/^[a-z]*:\/\//, "", url)
    sub(/[:\/].*/, "", url)
    return url
  }
  FNR == 1 { in_table = 0; sub(/^\357\273\277/, "") }
  /^[ \t]*\[/ {
    in_table = 1
    url = url_of($0)
    if (file != "present") own[url] = 1
  }
  !in_table {
    top[file] = top[file] $0 "\n"
    if (/^[ \t]*[a-z_]+[ \t]*=/) has_settings[file] = 1
    next
  }
  file == "ours" {
    tables = tables $0 "\n"
    # The last table has the login of the cluster registry. Its scheme and port may have been others.
    registry = name_of(url)
  }
  # containerd asks the servers in their order, so ours keep their place.
  file == "present" {
    if (url in own || name_of(url) == registry) has_passed_ours = 1
    else if (has_passed_ours) after = after $0 "\n"
    else before = before $0 "\n"
  }
  END {
    has_their_settings = has_settings["present"] && !has_settings["ours"] && !has_settings["former"]
    printf "%s%s%s%s", top[has_their_settings ? "present" : "ours"], before, tables, after
  }' file=ours "$ours" file=former "$former" file=present "$present"
