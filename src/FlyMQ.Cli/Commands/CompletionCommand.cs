using System.CommandLine;
using System.Text;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli completion</c>: a script that asks the parser's <c>[suggest]</c> directive at each Tab.</summary>
internal static class CompletionCommand
{
    // "compgen -W" would expand the candidates, and a group's name may hold "$(…)".
    private const string Bash = """
        _flymq_cli() {
          local line=${COMP_LINE:0:COMP_POINT} candidate
          line=${line#*[[:space:]]}
          COMPREPLY=()
          while IFS= read -r candidate; do
            if [[ -n $candidate && $candidate == "$2"* ]]; then COMPREPLY+=("$(printf %q "$candidate")"); fi
          done < <("$1" "[suggest:${#line}]" "$line" 2> /dev/null)
        }
        complete -o default -F _flymq_cli flymq-cli

        """;

    private const string Zsh = """
        _flymq_cli() {
          local line="${words[2,CURRENT]}"
          local -a candidates
          candidates=(${(f)"$(${words[1]} "[suggest:${#line}]" "$line" 2> /dev/null)"})
          compadd -a candidates || _files
        }
        compdef _flymq_cli flymq-cli

        """;

    public static Command Create()
    {
        var shell = new Argument<string>("shell").AcceptOnlyFromAmong("bash", "zsh");
        var command = new Command("completion", "Prints completion for a shell: source <(flymq-cli completion bash)")
        {
            shell,
        };
        command.SetAction(parsed =>
            TerminalConfiguration
                .Of(parsed)
                .Output.Write(Encoding.UTF8.GetBytes(parsed.GetValue(shell) == "bash" ? Bash : Zsh))
        );
        return command;
    }
}
