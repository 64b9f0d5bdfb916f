#!/usr/bin/env bash
# Prints the notices of all that some projects embed: the packages of their lock files, the console's libraries and Google's .proto files.
# It fails for a package whose licence it has no text for. The projects have to be restored.
#   eng/packages/notices.sh [--runtime RID] PROJECT...    --runtime adds .NET itself, which native programs contain
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/../.."
cache=${NUGET_PACKAGES:-$HOME/.nuget/packages} licenses=eng/packages/licenses runtime=''
if [ "${1:-}" = --runtime ]; then runtime=$2 && shift 2; fi
[ $# -gt 0 ] || { echo "usage: $0 [--runtime RID] PROJECT..." >&2; exit 2; }

fail() { echo "notices.sh: $1" >&2; exit 1; }
property() { sed -n "s|.*<$1>\(.*\)</$1>.*|\1|p" Directory.Packages.props; }
locked() { awk -F '"' '/": \{/ { name = $2 } $2 == "resolved" { print name, $4 }' "$@"; }
field() { sed -n "s|.*<$2\( [^>]*\)\?>\([^<]*\)</$2>.*|\2|p" "$1"/*.nuspec | sed 's/&amp;/\&/g'; }
heading() { printf '\n%s\n%s\n' "$(printf '=%.0s' {1..100})" "$1"; [ -z "${2:-}" ] || echo "$2"; }

# Prints a file, or the heading under which its text has come before.
declare -A printed
text() {
  local sum
  sum=$(tr -d '\r' < "$2" | sha256sum)
  if [ -n "${printed[$sum]:-}" ]; then
    printf '\nThe text of %s above holds for it too: %s\n' "${printed[$sum]}" "${2##*/}"
  else
    printed[$sum]=$1
    echo && tr -d '\r' < "$2" | awk 1
  fi
}
license() {
  local file=$licenses/$2.txt
  # Where a package offers a choice, ours is Apache's.
  [[ $2 != Apache-2.0 && $2 != *' OR Apache-2.0' ]] || file=LICENSE
  [ -f "$file" ] || fail "$1 has the licence \"$2\". Put its text into $file."
  text "$1" "$file"
}

package() {
  local title="$1 $2" folder=$cache/${1,,}/$2 expression file owner part copyright files parts
  [ -d "$folder" ] || fail "$title is not in $cache. Restore the project first."
  parts=$(awk -F '|' -v name="$1 " 'index($1, name) == 1' $licenses/parts.txt)
  expression=$(field "$folder" license)
  [ -n "$expression$parts" ] || fail "$title names no licence. Give it a line in $licenses/parts.txt."
  if [ -n "$expression" ]; then
    copyright=$(field "$folder" copyright)
    heading "$title ($expression)" "${copyright:-$(field "$folder" authors)}"
    if [ -f "$folder/$expression" ]; then text "$title" "$folder/$expression"; else license "$title" "$expression"; fi
  fi
  while read -r file; do text "$title" "$file"; done < <(find "$folder" -maxdepth 1 -type f -iname '*notice*' | sort)
  [ -z "$parts" ] || while IFS='|' read -r owner part copyright files; do
    [ "$owner" = "$title" ] || fail "$licenses/parts.txt describes $owner. Check its lines against $title."
    heading "$part" "$copyright"
    for file in $files; do license "$part" "$file"; done
  done <<< "$parts"
}

locks=()
for project; do locks+=("src/$project/packages.lock.json"); done
packages=$(
  # These two only take part in the build.
  locked "${locks[@]}" | grep -v '^Microsoft.NET.ILLink.Tasks \|Analyzers '
  if grep -qi '"flymq.admin"' "${locks[@]}"; then
    echo "Vizor.ECharts $(property EChartsPackageVersion)"
    echo "BootstrapBlazor.FontAwesome $(property FontAwesomePackageVersion)"
  fi
  if grep -qi '"flymq.schemas"' "${locks[@]}"; then
    echo "Google.Protobuf.Tools $(property ProtobufPackageVersion)"
    echo "Google.Api.CommonProtos $(property CommonProtosPackageVersion)"
  fi
  if [ -n "$runtime" ]; then
    release=$(locked src/FlyMQ.Server/packages.native.lock.json | awk '$1 == "Microsoft.DotNet.ILCompiler" { print $2; exit }')
    printf "%s.$runtime $release\n" Microsoft.NETCore.App.Runtime.NativeAOT Microsoft.AspNetCore.App.Runtime
  fi
)
echo "FlyMQ contains the following works of others."
while read -r name release; do package "$name" "$release"; done < <(sort -fu <<< "$packages")
