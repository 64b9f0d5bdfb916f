#!/usr/bin/env bash
# Runs the benchmarks of docs/benchmarks.md on the build in dist/, one after the other, in about 75 minutes.
#   bench/release.sh [PART ...]    prints each part's results, and keeps them in artifacts/bench/release
# The machine must be idle. Besides what each part's own script needs, "tiering" needs minio on the PATH.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
out=artifacts/bench/release
compare="bench/compare/run.sh --binary dist/flymq --brokers flymq,kafka --rounds 1 --seconds 6"
declare -A commands=(
  [produce]="$compare --cells 1kib-acks-all|^small|^disk --minute all-(1|100|1000)p"
  [cells]="$compare --cells ^(consume|first-read|rate|kill|start)$"
  [cluster]="$compare --cluster --minute ^(1|100)p --json $out/cluster.jsonl"
  [scale]="bench/FlyMQ.Load/bin/Release/net11.0/flymq-load scale --binary dist/flymq"
  [failover]="bench/failover/run.sh 3"
  [transactions]="bench/transactions/run.sh 6 3"
  [queues]="bench/queues/run.sh 8 3 flymq,kafka"
  [compaction]="bench/compaction/run.sh"
  [observability]="bench/cost.sh observability"
  [security]="bench/cost.sh security"
  [scrape]="bench/observability/scrape.sh 1"
  [schemas]="bench/schemas/run.py --rounds 5 --seconds 1"
  [schema-checks]="bench/schemas/checks.sh"
  [payload-checks]="env PAYLOAD=true bench/schemas/checks.sh 3"
  [tiering]="bench/tiering/run.py"
  [mirrors]="bench/mirror/run.py"
  [growth]="bench/growth/run.py"
  [cli]="bench/cli/records-cpu.sh 3"
  [embedded]="dotnet run -c Release --project bench/FlyMQ.Embedded"
)
mapfile -t known < <(printf '%s\n' "${!commands[@]}" | sort)
[ $# -gt 0 ] || set -- "${known[@]}"
for part; do
  [[ -n $part && -n ${commands[$part]:-} ]] || { echo "There is no part \"$part\". The parts are: ${known[*]}" >&2; exit 2; }
done
[ -x dist/flymq ] || { echo "dist/flymq is missing: run ./publish.sh." >&2; exit 1; }
dotnet build bench/FlyMQ.Load -c Release -v quiet -tl:off -nologo >&2 || exit
mkdir -p $out
trap 'exit 130' INT
failed=()
for part; do
  read -ra words <<< "${commands[$part]}"
  began=$SECONDS
  { echo "== $part, $(dist/flymq version): ${words[*]}"; "${words[@]}" 2>&1; } | tee "$out/$part.txt" || failed+=("$part")
  echo "== $part took $((SECONDS - began)) s"
done
[ ${#failed[@]} -eq 0 ] || { echo "These parts have failed: ${failed[*]}" >&2; exit 1; }
