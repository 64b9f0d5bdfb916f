#!/usr/bin/env bash
# Makes the release in dist/: the binaries flymq and flymq-cli, which need no .NET to run, and the packages of docs/install.md.
#   ./publish.sh               for this machine
#   ./publish.sh linux-arm64   for another one (needs a linker for it)
#   ./publish.sh --unordered   compiles the broker once and does not run it; it then has about 10 MiB more resident memory
#   ./publish.sh --binaries    makes no packages; eng/packages/all.sh makes them later
# An x64 build on x64 compiles the broker twice, and runs it on loopback in between. Other builds are always unordered.
set -euo pipefail
cd "$(dirname "$0")"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

case $(uname -m) in aarch64 | arm64) here=linux-arm64 ;; *) here=linux-x64 ;; esac
target=$here ordered=true packages=true
for argument; do
  case $argument in
    --unordered) ordered=false ;;
    --binaries) packages=false ;;
    linux-*) target=$argument ;;
    *) echo "usage: ./publish.sh [--unordered] [--binaries] [linux-x64|linux-arm64]" >&2; exit 2 ;;
  esac
done
if $ordered && [ "$here $target" != "linux-x64 linux-x64" ]; then
  echo "The methods stay unordered, because this is no x64 build on x64."
  ordered=false
fi

missing=()
command -v dotnet > /dev/null || missing+=("the .NET SDK 11 (https://dotnet.microsoft.com/download/dotnet/11.0)")
command -v gcc > /dev/null || missing+=("gcc (apt-get install gcc)")
echo '#include <zlib.h>' | gcc -E - > /dev/null 2>&1 || missing+=("zlib's headers (apt-get install zlib1g-dev)")
! $ordered || command -v kcat > /dev/null || missing+=("kcat (apt-get install kcat, or use --unordered)")
if [ ${#missing[@]} -gt 0 ]; then
  echo "publish.sh: missing on this machine:" >&2
  printf '  %s\n' "${missing[@]}" >&2
  exit 1
fi

# The temporary folder may not allow programs to run. The path is relative, because LD_PRELOAD allows no spaces.
mkdir -p artifacts
out=$(mktemp -d artifacts/publish.XXXXXX)
trap 'rm -rf "$out"' EXIT
# Publishes the project $1 into $out. Further arguments go to MSBuild.
publish() {
  # The SDK does not link again when only StripSymbols has changed.
  rm -rf "src/$1/bin/Release/net11.0/$target/native"
  dotnet restore "src/$1" -p:FlyMQNative=true -v quiet
  dotnet publish "src/$1" --no-restore -c Release -r "$target" -p:FlyMQNative=true -p:CppCompilerAndLinker=gcc \
    -p:DebugType=none -p:GenerateDocumentationFile=false -o "$out" -v quiet -tl:off "${@:2}"
}
# Compiles the broker twice. The second build begins with the methods that a trial run has called, so fewer pages of code become resident (docs/decisions/0004).
publish_ordered_broker() {
  publish FlyMQ.Server -p:StripSymbols=false
  echo "Running flymq on loopback, to see which methods it calls"
  dotnet build bench/FlyMQ.Load -c Release -v quiet -tl:off
  eng/method-order/record.sh "$out/flymq" bench/FlyMQ.Load/bin/Release/net11.0/flymq-load.dll > "$out/order" || fail_to_order "the run has failed"
  local count
  count=$(wc -l < "$out/order")
  echo "Compiling flymq with these $count methods first"
  publish FlyMQ.Server -p:StripSymbols=false -p:IlcOrderFile="$PWD/$out/order"
  # The compiler ignores names that it does not know, and says nothing. A few may differ, because it merges methods that have the same code.
  eng/method-order/list.sh "$out/flymq" | awk -v count="$count" 'NR <= count { print $2 }' > "$out/first"
  (($(grep -cxFf "$out/order" "$out/first") > count * 9 / 10)) || fail_to_order "the compiler has not put them first"
  # That check needed the symbols, so the SDK could not strip them.
  objcopy --strip-debug --strip-unneeded "$out/flymq"
  "$out/flymq" version
}
fail_to_order() { echo "publish.sh: the methods cannot be ordered, because $1. --unordered builds without that step." >&2; exit 1; }

echo "Compiling flymq-cli and flymq"
publish FlyMQ.Cli
if $ordered; then publish_ordered_broker; else publish FlyMQ.Server; fi
mkdir -p dist
# Moved, not copied over: a broker that runs keeps the file it was started from.
for binary in flymq flymq-cli; do mv "$out/$binary" dist/$binary.new && mv dist/$binary.new dist/$binary; done
eng/packages/notices.sh --runtime "$target" FlyMQ.Server FlyMQ.Cli > dist/THIRD-PARTY-NOTICES
! $packages || eng/packages/all.sh dist
ls -lh dist
