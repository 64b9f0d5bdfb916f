using System.CommandLine;
using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Records;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Parsing;

/// <summary>One run of an <see cref="ApiCommand"/>: its command line, its terminal and its broker.</summary>
internal sealed class Invocation(ParseResult parsed, CancellationToken cancellation) : IDisposable
{
    private AdminCalls? _api;

    public Terminal Terminal { get; } = TerminalConfiguration.Of(parsed);

    public CancellationToken Cancellation => cancellation;

    /// <summary>Opened at first use, so that a mistake in the command line is told before a missing password.</summary>
    public AdminCalls Api => _api ??= AdminCalls.Open(parsed, cancellation);

    public string Format => Get(Inputs.Format)!;

    public int ExitCode { get; set; } = Exits.Ok;

    public T? Get<T>(Option<T> option) => parsed.GetValue(option);

    public T Get<T>(Argument<T> argument) => parsed.GetValue(argument)!;

    /// <summary>The values of an option that can be repeated.</summary>
    public T[] All<T>(Option<T[]> option) => parsed.GetValue(option) ?? [];

    /// <exception cref="IOException">One of the options is on the command line.</exception>
    public void Refuse(Option[] options, string reason)
    {
        if (Array.Find(options, option => parsed.GetResult(option) is { Implicit: false }) is { } given)
        {
            throw new IOException($"{given.Name} {reason}.");
        }
    }

    /// <inheritdoc cref="ApiOptions.Credentials"/>
    public (string User, string? Password) Credentials(bool mayBeStored) => ApiOptions.Credentials(parsed, mayBeStored);

    public void Show(Answer answer) => answer.WriteTo(Terminal, Format);

    /// <summary>Makes a change and shows its answer. With <c>--dry-run</c> it only shows.</summary>
    /// <param name="send">Sends the change; as a dry run if its argument is true.</param>
    /// <param name="question">For a destructive change. Without <c>--yes</c> it is asked after a dry run.</param>
    public async Task ChangeAsync(Func<bool, Task<Answer>> send, string? question = null)
    {
        var isDryRun = Get(Inputs.DryRun);
        if (question is not null && !isDryRun && !Get(Inputs.Yes))
        {
            await ConfirmAsync((await send(true)).ToReport(), question);
        }

        Show(await send(isDryRun));
    }

    public Task DeleteAsync(ApiPath path, string question) =>
        ChangeAsync(
            async dry => Answer.Of(await Api.SendAsync<ChangeResult>(HttpMethod.Delete, path.With("dry_run", dry))),
            question
        );

    public void TellMissingNodes()
    {
        if (_api is { MissingNodes: { Count: > 0 } nodes })
        {
            Terminal.Tell($"flymq-cli: The answer lacks these nodes, which did not answer: {string.Join(", ", nodes)}");
            nodes.Clear();
            ExitCode = Exits.Bad;
        }
    }

    public void Dispose() => _api?.Dispose();

    /// <exception cref="IOException">The user has not agreed.</exception>
    public async Task ConfirmAsync(Report preview, string question)
    {
        foreach (var line in preview.Lines)
        {
            Terminal.Tell(string.Concat(line.Select(part => part.Text)));
        }

        if (!Terminal.IsInputTerminal)
        {
            throw new IOException(
                "Nothing was changed, because there is no terminal to ask at. Add --yes to go ahead."
            );
        }

        await Terminal.Error.WriteAsync(SafeText.Of($"{question} on {Api.Url.Authority}? [y/N] "));
        var reply = await InputBuffer.ReadShortAsync(Terminal.Input, isOneLine: true, cancellation);
        if (Encoding.UTF8.GetString(reply).Trim().ToLowerInvariant() is not ("y" or "yes"))
        {
            throw new IOException("Nothing was changed.");
        }
    }
}
