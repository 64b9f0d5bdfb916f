#!/usr/bin/env bash
# FlyMQ beside Apache Kafka, or builds of FlyMQ beside each other, in one run: core 0 has the broker, core 1 the load. Prints a table in Markdown.
#   bench/compare/run.sh                 everything, some hours
#   bench/compare/run.sh --quick         what tells most, 10 minutes at most
#   bench/compare/run.sh --check         shows in a few minutes that all of it works
#   bench/compare/run.sh --cluster       three nodes of each, which share all cores with the load
#   bench/compare/run.sh --help          cells, brokers, builds, rounds
# Needs two cores, and for Kafka Java and KAFKA_PEER (CONTRIBUTING.md).
set -euo pipefail
cd "$(dirname "$0")/../.."
if [[ ! " $* " =~ \ (--binary|--help|-h|--list)[\ =] ]] && { [ ! -x dist/flymq ] || [ -n "$(find src -name '*.cs' -newer dist/flymq -not -path '*/obj/*' -print -quit)" ]; }; then ./publish.sh >&2; fi
dotnet build bench/FlyMQ.Load -c Release -v quiet -tl:off -nologo >&2
pin=(taskset -c 1)
if [[ " $* " == *" --cluster "* ]]; then pin=(); fi
exec "${pin[@]}" bench/FlyMQ.Load/bin/Release/net11.0/flymq-load compare "$@"
