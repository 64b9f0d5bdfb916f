#!/usr/bin/env bash
# Builds FlyMQ when its sources have changed, and runs it: ./run.sh [arguments of flymq]
# ./run.sh cluster [arguments of flymq] runs three nodes on this machine.
# Data goes to ./data beside this script, unless --data_dir, FLYMQ_DATA_DIR or the configuration file names another folder. Ctrl-C ends it cleanly.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

if ! command -v dotnet > /dev/null; then
  cat >&2 <<'EOF'
run.sh: the .NET SDK 11 is not installed ("dotnet" is not on the PATH).
  Debian, Ubuntu:  apt-get install dotnet-sdk-11.0   (with Microsoft's package source where the distribution has none)
  anywhere else:   https://dotnet.microsoft.com/download/dotnet/11.0
EOF
  exit 1
fi
if ! (cd "$root" && dotnet --version) > /dev/null 2>&1; then
  echo "run.sh: the .NET SDK 11.0.100 or later of version 11 is needed; installed here:" >&2
  (cd / && dotnet --list-sdks | sed 's/^/  /') >&2
  exit 1
fi

binary=$root/src/FlyMQ.Server/bin/Release/net11.0/flymq
stamp=$root/src/FlyMQ.Server/obj/run.stamp
sources() { find "$root"/src "$root"/Directory.* "$root/global.json" \( -name bin -o -name obj \) -prune -o -type f "$@" -print; }
# The stamp holds the names of the files that were built, so that one taken away is noticed, and is as old as the build's beginning.
names=$(sources | sort | cksum)
if [ ! -x "$binary" ] || [ "$(cat "$stamp" 2> /dev/null)" != "$names" ] || [ -n "$(sources -newer "$stamp" | head -n 1)" ]; then
  echo "run.sh: building FlyMQ. The first time takes a minute or two." >&2
  began=$(mktemp)
  trap 'rm -f "$began"' EXIT
  # A line for each project that is done. The analyzers and the audit of packages are left to test.sh.
  for program in FlyMQ.Server FlyMQ.Cli; do
    (cd "$root" && dotnet msbuild "src/$program" -restore -m -nr:false -p:Configuration=Release -p:RunAnalyzers=false -p:NuGetAudit=false -v:minimal -tl:off) \
      | sed -uE 's|^  (FlyMQ[A-Za-z0-9.]*) -> .*|  built \1|; /^  (Restored |All projects are up-to-date|[0-9]+ of [0-9]+ projects are up-to-date)/d' >&2
  done
  # Beside the broker, where its banner looks for it.
  ln -sfn "$root/src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli" "$(dirname "$binary")/flymq-cli"
  echo "$names" > "$stamp"
  touch -r "$began" "$stamp"
  rm -f "$began"
fi

export DOTNET_ROOT=${DOTNET_ROOT:-$(dirname "$(readlink -f "$(command -v dotnet)")")}
export FLYMQ_DEFAULT_DATA_DIR=$root/data
if [ "${1:-}" = cluster ] && [ "${2:-}" != secret ] && [ "${2:-}" != recover ]; then
  exec "$root/eng/local-cluster.sh" "$binary" "${@:2}"
fi
exec "$binary" "$@"
