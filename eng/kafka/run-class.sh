#!/usr/bin/env bash
# Runs a class of Apache Kafka, or a file of Java source that uses Kafka's libraries.
#   eng/kafka/run-class.sh CLASS [ARG …]
# KAFKA_PEER names the folder with Kafka's libs/. KAFKA_HEAP and KAFKA_OPTS have options for the JVM.
set -euo pipefail
[ $# -ge 1 ] || { echo "usage: $0 CLASS [ARG …]" >&2; exit 2; }
here=$(cd "$(dirname "$0")" && pwd)
peer=${KAFKA_PEER:-$here/../../../shared/peers/kafka}
[ -d "$peer/libs" ] || { echo "Apache Kafka is not in $peer: set KAFKA_PEER (see CONTRIBUTING.md)." >&2; exit 2; }

read -ra options <<< "${KAFKA_HEAP:--Xmx512m} ${KAFKA_OPTS:-}"
exec java "-Dlog4j2.configurationFile=$here/log4j2.properties" "${options[@]}" -cp "$peer/libs/*" "$@"
