#!/usr/bin/env bash
# Builds FlyMQ and runs its tests; ends with one line "N passed, N failed" over all of them.
#   ./test.sh                the suite of CI; installs the clients it needs (Debian packages, as root or with sudo; npm packages)
#   ./test.sh long [PART]    the rest: tests with the trait "long", and those with "scaled" at their full size; "long list" prints the parts
#   ./test.sh only PATTERN   the tests with PATTERN in their Namespace.Class.Method, long ones too
#   ./test.sh fast           the inner loop: no real clients, no child processes, and no test that took 0.1 s when it was last timed
#   ./test.sh clients        all of tests/FlyMQ.Compatibility, and writes docs/clients.md
#   ./test.sh soak SECONDS [--cluster]   a load that knows what must come out, while one broker or three are killed and restarted; --help tells the rest
# Logs and the time of each test stay in artifacts/tests/.
set -uo pipefail
cd "$(dirname "$0")"
mode=${1:-default} wanted=${2:-}
case $mode:$# in
  default:0 | long:[12] | only:2 | fast:1 | clients:1 | soak:*) ;;
  *) echo "usage: ./test.sh [long [PART] | only PATTERN | fast | clients | soak SECONDS]" >&2; exit 2 ;;
esac
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
if [ "$mode" = soak ]; then
  dotnet build tests/FlyMQ.Verification -c Release -v quiet -tl:off || exit 1
  exec tests/FlyMQ.Verification/bin/Release/net11.0/FlyMQ.Verification "$@"
fi

# Compilers, tests and brokers are short-lived and share few cores. So they neither profile their code, nor spin for work.
export DOTNET_TieredPGO=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0

# Prints the lines that match $2 in the sources of the test project $1. Further arguments are for grep.
source_lines() { grep -rhP --include='*.cs' --exclude-dir=bin --exclude-dir=obj "${@:3}" -e "$2" "tests/$1"; }
parts_of() { source_lines "$1" 'Trait\("(long|scaled)", *"\K[^"]+' -o | sort -u; }
# Whether each word of the pattern is in the name of a namespace, class or method of the project $1. That is known before a build.
may_match() {
  local names word words
  names=$(source_lines "$1" '(namespace|class|public (async )?(void|Task|ValueTask)) \K[\w.]+' -o)
  IFS='.+*' read -ra words <<< "$wanted"
  for word in "${words[@]}"; do grep -qiF -e "$word" <<< "$names" || return 1; done
}
no_match() { echo "No test has \"$wanted\" in its Namespace.Class.Method." >&2; exit 1; }

# The largest projects come first, so that the small ones fill the end.
# The real clients come last and have the machine to themselves, for they are told by what time does to them.
mapfile -t projects < <(
  for project in tests/*/*.csproj; do
    name=$(basename "$project" .csproj)
    [ "$name" != FlyMQ.Compatibility ] && source_lines "$name" '\[(Fact|Theory)' -q && echo "$(source_lines "$name" . | wc -l) $name"
  done | sort -rn | cut -d ' ' -f 2
)
projects+=(FlyMQ.Compatibility)
# Keeps the projects for which the function $1 succeeds.
keep() {
  local name kept=()
  for name in "${projects[@]}"; do "$1" "$name" && kept+=("$name"); done
  projects=("${kept[@]}")
}
is_in_process() { [ "$1" != FlyMQ.Compatibility ]; }
has_part() { grep -qxF -e "$wanted" <<< "$(parts_of "$1")"; }
# The part "portable" runs these projects once more, in the mode of Windows and macOS.
portable_projects=(FlyMQ.Storage.Tests FlyMQ.Security.Tests FlyMQ.Cli.Tests FlyMQ.Compatibility)

filters=(-trait- 'long=*') limit=40m
case $mode in
  fast) keep is_in_process; filters+=(-trait- needs=processes) ;;
  clients) projects=(FlyMQ.Compatibility) filters=() limit=90m; export FLYMQ_CLIENTS_TABLE="$PWD/docs/clients.md" ;;
  long)
    filters=(-trait "long=${wanted:-*}" -trait "scaled=${wanted:-*}") limit=90m
    export FLYMQ_LONG=1
    parts=$(for name in "${projects[@]}"; do parts_of "$name"; done | sort -u - <(echo portable) | paste -sd ' ')
    [ "$wanted" != list ] || { echo "$parts"; exit; }
    if [ "$wanted" = portable ]; then projects=("${portable_projects[@]}"); elif [ -n "$wanted" ]; then keep has_part; fi
    [ ${#projects[@]} -gt 0 ] || { echo "There is no part \"$wanted\". The parts are: $parts" >&2; exit 2; }
    ;;
  only)
    wanted=${wanted#\*} && wanted=${wanted%\*}
    filters=(-method "*$wanted*") limit=90m
    keep may_match
    [ -n "$wanted" ] && [ ${#projects[@]} -gt 0 ] || no_match
    ;;
esac

# program:package, or a file that the package brings.
needs=(kcat:kcat openssl:openssl curl:curl jq:jq chromium:chromium rsyslogd:rsyslog ip:iproute2 pgrep:procps strace:strace javac:default-jdk-headless /usr/lib/python3/dist-packages/kafka:python3-kafka promtool:prometheus
  /usr/lib/python3/dist-packages/snappy:python3-snappy /usr/lib/python3/dist-packages/lz4:python3-lz4 /usr/lib/python3/dist-packages/zstandard:python3-zstandard
  /usr/lib/python3/dist-packages/prometheus_client:python3-prometheus-client)
[ "$mode" = default ] || needs+=(umoci:umoci /usr/lib/python3/dist-packages/yaml:python3-yaml gcc:gcc /usr/include/zlib.h:zlib1g-dev)
# Tells that $1 could not be installed. With CI=true that fails the run, because nobody reads the skips there.
not_installed() {
  [ "${CI:-}" != true ] || { echo "Could not install $1. With CI=true that fails the run." >&2; exit 1; }
  echo "Could not install $1. The tests that need it are skipped." >&2
}
install_clients() { eng/debian-packages.sh "${needs[@]}" || not_installed "a package of Debian"; }
# A tool of .NET's that the documentation names, in a folder of its own beside the build's.
install_tools() {
  command -v dotnet-counters > /dev/null || dotnet tool install dotnet-counters --version 11.0.756701 --tool-path artifacts/tools > /dev/null \
    || not_installed dotnet-counters
}
# Installs packages from conda-forge into artifacts/$1, unless all programs in $2 are there. Further arguments are the packages.
install_conda() {
  local program
  for program in $2; do
    command -v "$program" > /dev/null && continue
    micromamba create -q -y -p "$PWD/artifacts/$1" -c conda-forge "${@:3}" > /dev/null \
      || not_installed "${*:3} from conda-forge with micromamba"
    return
  done
}
install_azurite() {
  cmp -s tests/azurite/package-lock.json tests/azurite/node_modules/installed.json && return
  (cd tests/azurite && npm ci --ignore-scripts --no-audit --no-fund --loglevel error > /dev/null && cp package-lock.json node_modules/installed.json) \
    || not_installed "Azurite from npm"
}
runs_project() { [[ " ${projects[*]} " == *" $1 "* ]]; }
runs_part() { [[ $mode == long && ${wanted:-$1} == "$1" ]]; }
runs_part packages && needs+=(lintian:lintian)
runs_part console && needs+=(/usr/sbin/nginx:nginx)
# The faults of a cluster in namespaces.
fault_needs=(ip:iproute2 /sbin/mkfs.ext4:e2fsprogs "/usr/lib/$(uname -m)-linux-gnu/faketime:libfaketime")
[ "$mode" = default ] || needs+=("${fault_needs[@]}")
export PATH="$PWD/artifacts/tools:$PATH:$PWD/artifacts/stores/bin:$PWD/artifacts/helm/bin:$PWD/artifacts/kubernetes/bin:$PWD/tests/azurite/node_modules/.bin"
# No test lets AWS' SDK look for the credentials of the machine.
export AWS_EC2_METADATA_DISABLED=true
install() {
  [ "$mode" != fast ] || return 0
  if runs_project FlyMQ.Server.Tests || runs_project FlyMQ.Verification; then install_conda stores 'minio garage' minio-server garage; fi
  if runs_part tiering; then install_azurite; fi
  if runs_project FlyMQ.Server.Tests; then install_conda helm helm kubernetes-helm; fi
  if runs_part kubernetes; then
    install_conda kubernetes 'kubectl etcd kube-apiserver kube-controller-manager' kubernetes-client kubernetes-server etcd
  fi
  if runs_project FlyMQ.Compatibility; then install_clients; [ "$mode" = default ] || install_tools
  elif runs_project FlyMQ.Verification; then needs=("${fault_needs[@]}"); install_clients
  elif runs_part kubernetes; then needs=(curl:curl jq:jq ip:iproute2 openssl:openssl); install_clients; fi
}

# Builds the projects that will run, and what they refer to. All of "long" builds the benchmarks too.
build() {
  local solution=FlyMQ.slnx list
  if [ "$mode:$wanted" != long: ]; then
    solution=artifacts/tests/$mode.slnf
    list=$(for name in "${projects[@]}"; do echo "\"tests/$name/$name.csproj\""; done | paste -sd ,)
    mkdir -p artifacts/tests && echo "{\"solution\": {\"path\": \"../../FlyMQ.slnx\", \"projects\": [$list]}}" > "$solution"
  fi
  # Not "dotnet build": each call of it leaves two empty folders in /tmp (SDK 10.0.401).
  dotnet msbuild "$solution" -restore -p:Configuration=Release -p:ShouldUnsetParentConfigurationAndPlatform=false -v:quiet -tl:off
}
# Installing mostly waits for the network and the disk. A pipeline ends whole on Ctrl-C.
began=$SECONDS
{ { install; true; } >&3 < /dev/null | build; } 3>&1 || { echo "0 passed, 1 failed"; exit 1; }
built="Installed and built in $((SECONDS - began)) s"
echo "== $built"

binary_of() { echo "tests/$1/bin/Release/net11.0/$1"; }
# A program that cannot list its tests stays, so that its run fails.
has_tests() {
  local methods
  methods=$("$(binary_of "$1")" -noColor -list methods "${filters[@]}") || return 0
  [[ $methods == *FlyMQ.* ]]
}
if [[ $mode == only || ($mode == long && $wanted != portable) ]]; then keep has_tests; fi
[ ${#projects[@]} -gt 0 ] || no_match

# Most methods of these programs run only briefly. Optimizing each after 30 calls would cost more than it saves.
[ "$mode" = long ] || export DOTNET_TC_CallCountThreshold=0x1000

results=$(mktemp -d) logs=artifacts/tests/$mode timed=artifacts/tests/times.txt allowed=tests/slow-tests.txt
left_out=''
[[ $mode == fast && -e $timed ]] && left_out=$(LC_ALL=C awk '$1 >= 0.1 { print $2 }' $timed)
rm -rf "$logs" && mkdir -p "$logs"
trap 'rm -rf "$results"' EXIT
# Tests kill thousands of processes, and .NET leaves three files behind for each. Some run as another user.
export TMPDIR=$results/tmp
chmod 711 "$results" && mkdir -m 1777 "$TMPDIR"
# Runs the tests of the project $1. $2 is the name of the run, if the project runs twice.
run() {
  local name=${2:-$1} options=("${filters[@]}") TIMEFORMAT='%0R s, of the processors %0U + %0S s'
  local log=$logs/$name.log
  for method in $left_out; do [[ $method != "$name".* ]] || options+=(-method- "$method"); done
  # A test that hangs is named in the log, and ends its project's run.
  { time timeout --foreground "$limit" "$(binary_of "$1")" -noColor -diagnostics -longRunning 300 -result-xml "$logs/$name.xml" "${options[@]}" > "$log" 2>&1; } 2> "$logs/$name.time"
  local status=$?
  # A run that ended without a summary (a crash) counts as one failure.
  # The summaries of tests that run themselves again in a namespace are indented further.
  grep -E '^ {3}[^ ]+ +Total: [0-9]+' "$log" > "$results/$name.sum" || echo "$name Total: 1, Errors: 1, Failed: 0, Skipped: 0, Not Run: 0" > "$results/$name.sum"
  # xUnit's summary leaves out an exception that no thread caught. Only the exit code tells of it.
  [ $status -eq 0 ] || sed -i 's/Errors: 0, Failed: 0/Errors: 1, Failed: 0/' "$results/$name.sum"
  echo "== $name: $(sed -E 's/^ +//' "$results/$name.sum")"
  grep -F 'Client left behind:' "$log"
  grep -qE 'Errors: 0, Failed: 0' "$results/$name.sum" && return
  # A crash leaves no [FAIL] line. The end of the log tells of it.
  failures 200 "$log" | grep '' || tail -n 100 "$log"
  { echo "== Failed in $name, with exit code $status (the whole log: $log)"
    [ $status -ne 124 ] || { echo "    Stopped after $limit. These tests had run for minutes:"; long_running "$log"; }
    failures 8 "$log"; } | cut -c 1-400 | head -n 40 >> "$results/failed"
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
# Prints the seconds that the cases of each test method took together, from xUnit's reports, the slowest first.
method_times() {
  grep -sahoE '<test [^>]*>' "$logs"/*.xml | sed -E 's/.* time="([^"]*)".* type="([^"]*)" method="([^"]*)".*/\2.\3 \1/' \
    | LC_ALL=C awk '{ took[$1] += $2 } END { for (method in took) printf "%.3f %s\n", took[method], method }' | LC_ALL=C sort -rn
}
# Prints the lines of the times in $1 that have over 0.5 % of their sum and are not allowed to. A share is the same on a slow machine.
over_time() {
  LC_ALL=C awk 'NR == FNR { sum += $1; next } $1 > sum / 200' "$1" "$1" | grep -vwFf <(grep '^FlyMQ' $allowed)
}

# Runs the project $1 in the portable mode, without long tests and those of Linux's own features. Further arguments choose tests.
run_portable() {
  local filters=(-trait- 'long=*' -trait- needs=linux "${@:2}")
  FLYMQ_LONG='' FLYMQ_PORTABLE=1 run "$1" "$1-portable"
}

# Runs the projects that no other caller has taken.
run_untaken() {
  local name
  for name in "${projects[@]}"; do
    is_in_process "$name" && mkdir "$results/$name.taken" 2> /dev/null || continue
    run "$name" > "$results/$name.out"
    cat "$results/$name.out"
  done
}

began_tests=$SECONDS
if [ "$mode:$wanted" != long:portable ]; then
  # Three at a time, because their tests wait for timers and disks half of the time. A pipeline ends whole on Ctrl-C.
  { run_untaken >&3 | run_untaken >&3 | run_untaken; } 3>&1
  is_in_process "${projects[-1]}" || run "${projects[-1]}"
fi
case $mode:$wanted in
  default:)
    run_portable FlyMQ.Storage.Tests -class '*.SeamTests' -class '*.LogStoreTests'
    run_portable FlyMQ.Compatibility -class '*.ConfluentData' -class '*.ConfluentAdmin'
    ;;
  long: | long:portable)
    run_portable FlyMQ.Storage.Tests
    run_portable FlyMQ.Security.Tests -namespace '*.Audit'
    run_portable FlyMQ.Cli.Tests
    classes=()
    for name in Confluent Kcat KafkaPython KafkaJs JavaClient Compaction Cluster Security.EncryptedLogins Durability.KilledUnderLoad; do
      classes+=(-class "FlyMQ.Compatibility.$name*")
    done
    run_portable FlyMQ.Compatibility "${classes[@]}"
    ;;
esac
# The release binary is compiled for processors without AVX2, and the codecs' libraries take other paths there.
if [ "$mode" = long ] && [ -z "$wanted" ]; then
  filters=()
  DOTNET_EnableAVX2=0 run FlyMQ.Records.Tests FlyMQ.Records.Tests-without-AVX2
fi
method_times > "$logs/times.txt"
[[ $mode == default || ($mode == fast && -z $left_out) ]] && cp "$logs/times.txt" $timed
if [ "$mode" = default ]; then
  echo "== $built, and tested in $((SECONDS - began_tests)) s"
  if over=$(over_time "$logs/times.txt"); then
    echo "== Over their time, in seconds. Make them cheaper, give them to ./test.sh long, or name them in $allowed:"
    echo "    ${over//$'\n'/$'\n    '}"
  fi
  echo "Left out: what ./test.sh long runs. The time of each test is in $logs/times.txt."
fi
[ "$mode" = fast ] && echo "Left out: long tests, real clients, child processes, and $(wc -w <<< "$left_out") test methods that are slow by $timed."

# A verifying load that fails leaves its nodes' data and logs in the temporary folder, which ends with this script.
for evidence in "$TMPDIR"/flymq-verify-*; do
  [[ -e $results/failed && -d $evidence ]] && mv "$evidence" "$logs" && echo "== Moved to $logs: ${evidence##*/}"
done
# Failures come once more at the end, for a CI system may keep only the last lines.
[ ! -e "$results/failed" ] || cat "$results/failed"
cat "$results"/*.sum | awk '
  { for (i = 1; i < NF; i++) { v = $(i + 1) + 0
      if ($i == "Total:") total += v; if ($i == "Errors:") errors += v; if ($i == "Failed:") failed += v
      if ($i == "Skipped:") skipped += v; if ($i == "Run:") notrun += v } }
  END { f = failed + errors; p = total - failed - errors - skipped - notrun
        printf "%d passed, %d failed", p, f; if (skipped + notrun) printf ", %d skipped", skipped + notrun; print ""
        exit f > 0 || p == 0 }'
