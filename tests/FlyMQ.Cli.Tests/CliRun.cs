using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Tests;

/// <summary>A finished run of <c>flymq-cli</c> in this process.</summary>
public sealed partial record CliRun(int Code, byte[] Bytes, string Error)
{
    public string Output => Encoding.UTF8.GetString(Bytes);

    public string[] Lines => Output.Split(["\r\n", "\n"], StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The lines, with one space between the cells of a table.</summary>
    public string[] Rows => [.. Lines.Select(line => Spaces().Replace(line.Trim(), " "))];

    public JsonElement Json => JsonElement.Parse(Bytes);

    /// <param name="atTerminal">Whether a person is at all three streams.</param>
    /// <param name="output">Null for a stream of its own.</param>
    public static async Task<CliRun> OfAsync(
        string[] arguments,
        Stream input,
        bool atTerminal = false,
        MemoryStream? output = null,
        CancellationToken cancellation = default
    )
    {
        output ??= new MemoryStream();
        using var error = new StringWriter();
        using var keyboard = new StreamReader(input);
        var terminal = new Terminal(input, output, error)
        {
            IsInputTerminal = atTerminal,
            IsOutputTerminal = atTerminal,
            IsErrorTerminal = atTerminal,
            ReadSecretAsync = async (_, stop) => await keyboard.ReadLineAsync(stop) ?? "",
        };
        var code = await CommandLine.RunAsync(arguments, terminal, cancellation);
        return new CliRun(code, output.ToArray(), error.ToString());
    }

    /// <summary>Splits a command line at spaces. Single quotes keep a word together.</summary>
    public static string[] Split(string line) => [.. Word().Matches(line).Select(word => word.Groups["word"].Value)];

    public CliRun Succeeded()
    {
        Assert.True(Code == 0, $"exit code {Code}\n{Output}\n{Error}");
        return this;
    }

    public CliRun FailedWith(string advice)
    {
        Assert.Contains(advice, Error, StringComparison.Ordinal);
        Assert.Equal(2, Code);
        return this;
    }

    [GeneratedRegex(" +")]
    private static partial Regex Spaces();

    [GeneratedRegex("'(?<word>[^']*)'|(?<word>[^ ]+)")]
    private static partial Regex Word();
}
