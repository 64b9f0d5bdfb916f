#!/usr/bin/env bash
# All figures of a cluster in about 20 minutes: what partitions and nodes cost FlyMQ, then three nodes of it beside three
# of Apache Kafka. cluster.sh [FOLDER] prints tables in Markdown, and keeps them, each run and a chart in FOLDER.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
out=$(realpath -m "${1:-$root/artifacts/bench/cluster-$(date -u +%Y%m%d-%H%M%S)}")
binary=$(realpath -m "${FLYMQ_BINARY:-$root/dist/flymq}")
[ -x "$binary" ] || { echo "$binary is missing: run ./publish.sh, or set FLYMQ_BINARY." >&2; exit 1; }
cd "$root"
mkdir -p "$out"
dotnet build bench/FlyMQ.Load -c Release -v quiet -tl:off -nologo >&2
load=bench/FlyMQ.Load/bin/Release/net11.0/flymq-load
status=0
trap 'exit 130' INT
"$load" scale --binary "$binary" | tee -i "$out/scale.md" || status=1
echo
"$load" compare --cluster --binary "$binary" --json "$out/cluster.jsonl" | tee -i "$out/cluster.md" || status=1
exit $status
