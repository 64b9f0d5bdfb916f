#!/usr/bin/env bash
# Sends FlyMQ's audit trail to Splunk's HTTP Event Collector, each event as soon as it is written:
#   SPLUNK_URL=https://splunk:8088 SPLUNK_TOKEN=… ./send-audit.sh [/var/lib/flymq/audit/audit.log]
# An event that Splunk does not take is sent again until it does. Needs curl, gzip and jq.
# The file SPLUNK_POSITION (default: ./splunk-position) has the last event that was sent. The next start goes on after it.
set -euo pipefail
shopt -s nullglob
log=${1:-/var/lib/flymq/audit/audit.log}
position=${SPLUNK_POSITION:-splunk-position}
: "${SPLUNK_URL:?is the address of the collector}" "${SPLUNK_TOKEN:?is the token of the collector}"

# Prints the archives that have lines after number $1, and then follows the current file.
# The name of an archive has the number of its last line.
lines_after() {
  local file
  for file in "$(dirname "$log")"/audit-*.log{,.gz}; do
    if [[ $file =~ Z-([0-9]+)(-[0-9]+)?\.log(\.gz)?$ ]] && ((10#${BASH_REMATCH[1]} > $1)); then
      echo "${BASH_REMATCH[1]} $file"
    fi
  done | sort -n | while read -r _ file; do gzip -cdf "$file" || true; echo; done
  exec tail -n +1 -F "$log"
}

# Prints number, time and request of each line after number $1, and of the first line of a trail.
events_after() {
  lines_after "$1" | jq --unbuffered -Rr --argjson sent "$1" '
    fromjson? | objects | select(.seq > $sent or .seq == 1)
    | {time: (.timestamp | sub("\\.[0-9]+Z$"; "Z") | fromdate), source: "flymq", sourcetype: "flymq:audit", event: .}
    | "\(.event.seq) \(.event.timestamp) \(tojson)"'
}

remember() {
  sent=$1 sent_at=$2
  echo "$sent $sent_at" > "$position.new"
  mv "$position.new" "$position"
}

sent=0 sent_at='' searched=''
if [[ -s $position ]]; then read -r sent sent_at < "$position"; fi
remember "$sent" "$sent_at"

while true; do
  while read -r seq at event; do
    if ((seq == 1 && sent > 0)) && [[ $at > $sent_at ]]; then
      # The broker has a new data folder, and counts from the start.
      remember 0 ''
      continue 2
    elif ((seq <= sent)); then
      continue
    elif ((seq > sent + 1)) && [[ $searched != "$sent" ]]; then
      # The missing lines may have been archived meanwhile.
      searched=$sent
      continue 2
    elif ((seq > sent + 1)); then
      echo "The lines $((sent + 1)) to $((seq - 1)) are no longer in the trail." >&2
    fi
    until curl -fsS -o /dev/null -H @<(echo "Authorization: Splunk $SPLUNK_TOKEN") --data-binary @- "$SPLUNK_URL/services/collector/event" <<< "$event"; do sleep 5; done
    remember "$seq" "$at"
  done < <(events_after "$sent")
  echo "The trail $log cannot be read any further." >&2
  exit 1
done
