# Completes the commands that the parser suggests, and the flags that the help names.
_flymq() {
  local line=${COMP_WORDS[*]:1:COMP_CWORD} candidates
  if [[ $2 == -* ]]; then
    candidates=$("$1" --help all | grep -oE '^  --[a-z0-9_.]+')
  else
    candidates=$("$1" "[suggest:${#line}]" "$line" 2> /dev/null | grep -xE '[a-z]+')
  fi
  mapfile -t COMPREPLY < <(compgen -W "$candidates" -- "$2")
}
complete -o default -F _flymq flymq
