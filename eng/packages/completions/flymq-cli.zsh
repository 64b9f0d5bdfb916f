#compdef flymq-cli
source <(flymq-cli completion zsh)
_flymq_cli "$@"
