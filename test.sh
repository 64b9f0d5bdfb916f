#!/usr/bin/env bash
# Builds FlyMQ and runs its tests; ends with one line "N passed, N failed" over all of them.
#   ./test.sh           everything; installs the clients it needs (Debian packages, as root or with sudo; npm packages)
#   ./test.sh fast      the inner loop: no real clients, no child processes, and no test from tests/slow-tests.txt
#   ./test.sh times     the same with the slow tests, and writes that list
#   ./test.sh clients   only the real clients, and writes docs/clients.md
#   ./test.sh soak SECONDS [--seed N]   a load that knows what must come out, while the broker is killed and restarted; --help tells the rest
set -uo pipefail
cd "$(dirname "$0")"
mode=${1:-all}
case $mode in all | fast | times | clients | soak) ;; *) echo "usage: ./test.sh [fast|times|clients|soak SECONDS]" >&2; exit 2 ;; esac
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
if [ "$mode" = soak ]; then
  dotnet build tests/FlyMQ.Verification -c Release -v quiet -tl:off || exit 1
  exec tests/FlyMQ.Verification/bin/Release/net10.0/FlyMQ.Verification "$@"
fi

# program:package, or a file that the package brings.
needs=(kcat:kcat openssl:openssl curl:curl jq:jq rsyslogd:rsyslog ip:iproute2 pgrep:procps strace:strace node:nodejs npm:npm javac:default-jdk-headless /usr/lib/python3/dist-packages/kafka:python3-kafka promtool:prometheus
  /usr/lib/python3/dist-packages/snappy:python3-snappy /usr/lib/python3/dist-packages/lz4:python3-lz4 /usr/lib/python3/dist-packages/zstandard:python3-zstandard
  /usr/lib/python3/dist-packages/prometheus_client:python3-prometheus-client)
install_clients() {
  local missing=()
  for need in "${needs[@]}"; do
    local what=${need%%:*}
    if [[ $what == /* ]]; then [ -e "$what" ] || missing+=("${need##*:}"); else command -v "$what" > /dev/null || missing+=("${need##*:}"); fi
  done
  [ ${#missing[@]} -eq 0 ] && return
  local root=()
  if [ "$(id -u)" -ne 0 ]; then
    if sudo -n true 2> /dev/null; then root=(sudo -n); else echo "Missing, and not installed for want of root: ${missing[*]}. Their tests are skipped." >&2; return; fi
  fi
  echo "Installing ${missing[*]}"
  # Debian starts a service with its package. The tests start a Prometheus of their own, and none stays behind on this machine.
  local policy=/usr/sbin/policy-rc.d
  if [ ! -e $policy ]; then
    trap "${root[*]} rm -f $policy" EXIT
    printf '#!/bin/sh\nexit 101\n' | "${root[@]}" tee $policy > /dev/null && "${root[@]}" chmod +x $policy
  fi
  if ! { "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" \
      || { "${root[@]}" apt-get update -qq && "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"; }; } > /dev/null; then
    echo "Could not install ${missing[*]}. Their tests are skipped." >&2
  elif [[ " ${missing[*]} " == *" prometheus "* ]]; then
    "${root[@]}" update-rc.d prometheus disable > /dev/null
  fi
  if [ -n "$(trap -p EXIT)" ]; then "${root[@]}" rm -f $policy; trap - EXIT; fi
}
# A tool of .NET's that the documentation names, in a folder of its own beside the build's.
install_tools() {
  export PATH="$PWD/artifacts/tools:$PATH"
  command -v dotnet-counters > /dev/null || dotnet tool install dotnet-counters --version 10.0.750501 --tool-path artifacts/tools > /dev/null \
    || echo "Could not install dotnet-counters. The tests that need it are skipped." >&2
}
in_process_only() { [ "$mode" = fast ] || [ "$mode" = times ]; }
in_process_only || { install_clients; install_tools; }

# Not "dotnet build": each call of it leaves two empty folders in /tmp (SDK 10.0.401).
dotnet msbuild FlyMQ.slnx -restore -p:Configuration=Release -v:quiet -tl:off || { echo "0 passed, 1 failed"; exit 1; }

results=$(mktemp -d) logs=artifacts/test-logs slow=tests/slow-tests.txt
rm -rf "$logs"
trap 'rm -rf "$results"' EXIT
# Tests kill thousands of processes, and .NET leaves three files behind for each. Some run as another user.
export TMPDIR=$results/tmp
chmod 711 "$results" && mkdir -m 1777 "$TMPDIR"
# Runs the tests of the project $1. $2 is the name of the run, if the project runs twice.
run() {
  local name=${2:-$1} binary="tests/$1/bin/Release/net10.0/$1" options=() limit=15m
  [ "$name" = FlyMQ.Compatibility ] && limit=70m
  in_process_only && options=(-trait- needs=processes)
  [ "$mode" = fast ] && for method in $(grep "^$name\." $slow); do options+=(-method- "$method"); done
  [ "$mode" = times ] && options+=(-xml "$results/$name.xml")
  # A test that hangs is named in the log, and ends its project's run.
  timeout --foreground "$limit" "$binary" -noColor -diagnostics -longRunning 300 "${options[@]}" > "$results/$name.log" 2>&1
  local status=$?
  # A run that ended without a summary (a crash) counts as one failure.
  grep -E '^ +[^ ]+ +Total: [0-9]+' "$results/$name.log" > "$results/$name.sum" || echo "$name Total: 1, Errors: 1, Failed: 0, Skipped: 0, Not Run: 0" > "$results/$name.sum"
  # xUnit's summary leaves out an exception that no thread caught. Only the exit code tells of it.
  [ $status -eq 0 ] || sed -i 's/Errors: 0, Failed: 0/Errors: 1, Failed: 0/' "$results/$name.sum"
  echo "== $name: $(sed -E 's/^ +//' "$results/$name.sum")"
  grep -F 'Client left behind:' "$results/$name.log"
  grep -qE 'Errors: 0, Failed: 0' "$results/$name.sum" && return
  mkdir -p "$logs" && cp "$results/$name.log" "$logs/"
  # A crash leaves no [FAIL] line. The end of the log tells of it.
  failures 200 "$results/$name.log" | grep '' || tail -n 100 "$results/$name.log"
  { echo "== Failed in $name, with exit code $status (the whole log: $logs/$name.log)"
    [ $status -ne 124 ] || { echo "    Stopped after $limit. These tests had run for minutes:"; long_running "$results/$name.log"; }
    failures 8 "$results/$name.log"; } | cut -c 1-400 | head -n 40 >> "$results/failed"
}
# Prints the first $1 lines of each failure in the log $2. xUnit indents what belongs to a test by six spaces and more.
failures() {
  awk -v most="$1" '/\[FAIL\]$|^    \[.*(Cleanup Failure|FATAL ERROR)/ { left = most; print; next }
    /^ ? ? ? ? ?[^ ]/ && !/^[^ ]/ { left = 0 }
    left > 0 { left--; print }' "$2"
}
# Prints xUnit's last warning about each long-running test in the log $1, the newest first.
long_running() {
  tac "$1" | awk -F "'" '/\[Long Running Test\]/ && !seen[$2]++' | head -n 8
}
# Prints the test methods whose cases took $1 seconds or more together, from xUnit's reports.
slow_methods() {
  echo "# Generated by ./test.sh times. These tests took $1 s or more, and only ./test.sh fast leaves them out."
  grep -ahoE '<test [^>]*>' "$results"/*.xml | sed -E 's/.* time="([^"]*)".* type="([^"]*)" method="([^"]*)".*/\2.\3 \1/' \
    | LC_ALL=C awk -v limit="$1" '{ took[$1] += $2 } END { for (method in took) if (took[method] >= limit) print method }' | LC_ALL=C sort
}

# The quick projects first; the real clients have the machine to themselves, for they are told by what time does to them.
for project in tests/*/; do
  name=$(basename "$project")
  [ -x "$project/bin/Release/net10.0/$name" ] && grep -qrE '\[(Fact|Theory|Scenario)' --include='*.cs' "$project" || continue
  if [ "$name" = FlyMQ.Compatibility ]; then in_process_only && continue; else [ "$mode" = clients ] && continue; fi
  if [ "$name" = FlyMQ.Compatibility ]; then last=$name; continue; fi
  run "$name"
done
# The release binary is compiled for processors without AVX2, and the codecs' libraries take other paths there.
[ "$mode" = all ] && DOTNET_EnableAVX2=0 run FlyMQ.Records.Tests FlyMQ.Records.Tests-without-AVX2
[ "$mode" = clients ] && export FLYMQ_CLIENTS_TABLE="$PWD/docs/clients.md"
[ -n "${last:-}" ] && run "$last"
[ "$mode" = times ] && [ ! -e "$results/failed" ] && slow_methods 0.1 > $slow
[ "$mode" = fast ] && echo "Left out: real clients, child processes, and the $(grep -vc '^#' $slow) test methods in $slow."

# Failures come once more at the end, for a CI system may keep only the last lines.
[ ! -e "$results/failed" ] || cat "$results/failed"
cat "$results"/*.sum | awk '
  { for (i = 1; i < NF; i++) { v = $(i + 1) + 0
      if ($i == "Total:") total += v; if ($i == "Errors:") errors += v; if ($i == "Failed:") failed += v
      if ($i == "Skipped:") skipped += v; if ($i == "Run:") notrun += v } }
  END { f = failed + errors; p = total - failed - errors - skipped - notrun
        printf "%d passed, %d failed", p, f; if (skipped + notrun) printf ", %d skipped", skipped + notrun; print ""
        exit f > 0 || p == 0 }'
