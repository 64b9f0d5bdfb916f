#!/usr/bin/env bash
# Measures how long FlyMQ and Apache Kafka take to clean the same compacted log: run.sh [MIB [KEYS [flymq,kafka]]].
# docs/benchmarks.md has the method. TMPDIR chooses the disk, which needs twice the MiB and 2 GiB more.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
peer=${KAFKA_PEER:-$root/../shared/peers/kafka}
binary=${FLYMQ_BINARY:-$root/dist/flymq}
[ -x "$binary" ] || { echo "$binary is missing: run ./publish.sh, or set FLYMQ_BINARY." >&2; exit 1; }
[ -d "$peer/libs" ] || { echo "Apache Kafka is not in $peer: set KAFKA_PEER (see CONTRIBUTING.md)." >&2; exit 1; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
java -XX:+UseSerialGC -Dlog4j2.level=OFF -cp "$peer/libs/*" -Xlog:disable \
  "$root/bench/compaction/Compaction.java" "$binary" "$root/eng/kafka" "$folder" "${1:-2048}" "${2:-1000000}" "${3:-flymq,kafka}"
