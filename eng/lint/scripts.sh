#!/usr/bin/env bash
# Formats or checks the JavaScript, CSS, HTML, Python and shell files that older-files.txt does not list.
#   eng/lint/scripts.sh format   Prettier and Ruff rewrite them
#   eng/lint/scripts.sh check    changes nothing; also runs ESLint, TypeScript, Ruff's rules and ShellCheck
set -euo pipefail
cd "$(dirname "$0")/../.."
action=${1:?format or check}
export LC_ALL=C
here=eng/lint
# That of Debian 12. The other tools have their versions in package.json.
shellcheck_version=0.9.0

# A file without an extension counts if its first line names a shell.
sources() {
  find . \( -name .git -o -name bin -o -name obj -o -name node_modules \
    -o -path ./artifacts -o -path ./data -o -path ./data-cluster -o -path ./dist \) -prune -o -type f \
    \( -regextype egrep -regex '.*\.([cm]?js|css|html|py|sh|bash)' \
    -o ! -name '*.*' -exec awk '{ exit !/^#!.*[\/ ](ba|da)?sh( |$)/ }' {} \; -size +0 \) -printf '%P\n' | sort
}
older() { grep -v '^#' $here/older-files.txt | sort; }

all=$(sources)
gone=$(comm -13 <(echo "$all") <(older))
if [ -n "$gone" ]; then
  echo "$here/older-files.txt lists files that do not exist. Give them their new paths, or remove their lines:" >&2
  echo "$gone" >&2
  exit 1
fi
new=$(comm -23 <(echo "$all") <(older))

failed=0
# Runs a command with the new files that match the pattern $1, if there are any.
each() {
  local files
  mapfile -t files < <(grep -E "$1" <<< "$new")
  [ ${#files[@]} -eq 0 ] || "${@:2}" "${files[@]}" || failed=1
}

node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' \
  || { echo "The formatters and linters need Node.js 26 or later (https://nodejs.org)." >&2; exit 1; }
if ! cmp -s $here/package-lock.json $here/node_modules/.installed; then
  (cd $here && npm ci --ignore-scripts --no-audit --no-fund --loglevel error > /dev/null)
  cp $here/package-lock.json $here/node_modules/.installed
fi

mode=--check
[ "$action" = check ] || mode=--write
each '\.([cm]?js|css|html)$' $here/node_modules/.bin/prettier --log-level warn $mode
each '\.py$' node $here/ruff.mjs "$action"
[ "$action" = check ] || exit $failed

each '\.[cm]?js$' $here/node_modules/.bin/eslint --config $here/eslint.config.mjs --max-warnings 0
each '^src/FlyMQ.Admin/Console/Files/.*\.js$' node $here/types.mjs
eng/debian-packages.sh shellcheck:shellcheck
[[ $(shellcheck --version) == *"version: $shellcheck_version"$'\n'* ]] \
  || echo "CI has ShellCheck $shellcheck_version. This one may find other faults." >&2
each '\.(sh|bash)$|(^|/)[^./]+$' shellcheck --external-sources --source-path=SCRIPTDIR
exit $failed
