source <(flymq-cli completion bash)
