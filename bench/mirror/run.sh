#!/usr/bin/env bash
# Measures a mirror between two single nodes of FlyMQ in about three minutes: the first copy, the lag, and idle partitions.
# run.sh [BINARY [OPTION…]] prints a table in Markdown. --help after the binary lists the options.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
binary=$(realpath -m "${1:-${FLYMQ_BINARY:-$root/dist/flymq}}")
[ -x "$binary" ] || { echo "$binary is missing: run ./publish.sh, or name the program flymq." >&2; exit 1; }
dotnet build "$root/bench/FlyMQ.Load" -c Release -v quiet -tl:off -nologo >&2
exec "$root/bench/FlyMQ.Load/bin/Release/net10.0/flymq-load" mirror --binary "$binary" "${@:2}"
