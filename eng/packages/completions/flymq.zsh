#compdef flymq
local line="${words[2,CURRENT]}"
if [[ $PREFIX == -* ]]; then
  compadd -- $($words[1] --help all | grep -oE '^  --[a-z0-9_.]+')
else
  compadd -- $($words[1] "[suggest:${#line}]" "$line" 2> /dev/null | grep -xE '[a-z]+') || _files
fi
