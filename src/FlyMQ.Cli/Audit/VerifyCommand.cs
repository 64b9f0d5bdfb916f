using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using FlyMQ.Base.Files;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Terminals;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Audit;

/// <summary><c>flymq-cli audit verify</c>. Exit code 0: nothing was changed; 1: something was.</summary>
internal static class VerifyCommand
{
    /// <summary>A broker may be writing the last line just then.</summary>
    private const int Attempts = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    public static Command Create()
    {
        var key = new Option<string?>("--key") { Description = $"A copy of the trail's public key ({CheckpointKey.FileName}) that nobody else could replace. Else the one in the trail's folder.", HelpName = "file" };
        var head = new Option<string?>("--head") { Description = "A line that the trail must contain, as an earlier verification showed it. With it any cut is found.", HelpName = "seq:hash" };
        head.Validators.Add(r =>
        {
            if (r.Tokens is [var token] && HeadOf(token.Value) is null)
            {
                r.AddError("--head accepts a number, a colon and 64 hexadecimal digits, as an earlier verification showed them.");
            }
        });
        var command = new Command("verify", "Looks for lines that were changed, removed, inserted, reordered or cut. It reads the files. With --url or --profile it also asks the broker for the last line.") { key, head };
        command.SetAction(async (parsed, cancellation) =>
        {
            var asksBroker = ApiOptions.AreGiven(parsed);
            if (asksBroker && DataFolders.FindTrail(parsed) is null)
            {
                throw new IOException("A broker cannot vouch for itself, so verify reads the trail's files. Run it on the broker's machine, and name the data folder with --data-dir.");
            }

            var folder = DataFolders.Trail(parsed);
            var publicKey = CheckpointKey.Read(OsFiles.Instance, parsed.GetValue(key) is { } named ? GivenPaths.Read(named, key.Name) : Path.Combine(folder, CheckpointKey.FileName));
            var copied = parsed.GetValue(head) is { } text ? HeadOf(text) : null;
            if (!asksBroker)
            {
                return Tell(await VerifyAsync(folder, publicKey, copied, cancellation));
            }

            // The broker is asked first, so that its line is in the files when they are read.
            var result = await VerifyAsync(folder, publicKey, await AskHeadAsync(parsed, folder, cancellation), cancellation);
            return Tell(result.Problem is null && copied is not null && await VerifyAsync(folder, publicKey, copied, cancellation) is { Problem: not null } older ? older : result);
        });
        return command;
    }

    private static async Task<TrailVerification> VerifyAsync(string folder, CheckpointKey key, ChainHead? known, CancellationToken cancellation)
    {
        var result = TrailVerifier.Verify(OsFiles.Instance, folder, key, known);
        for (var attempt = 1; attempt < Attempts && result.Problem is { IsUnfinished: true }; attempt++)
        {
            await Task.Delay(Pause, cancellation);
            result = TrailVerifier.Verify(OsFiles.Instance, folder, key, known);
        }

        return result;
    }

    /// <exception cref="IOException">The broker does not answer, refuses, or answers something else.</exception>
    private static async Task<ChainHead> AskHeadAsync(ParseResult parsed, string folder, CancellationToken cancellation)
    {
        using var api = ApiOptions.Require(parsed);
        await using var answer = await api.GetAsync("api/v1/audit/head", cancellation);
        try
        {
            using var json = await JsonDocument.ParseAsync(answer, cancellationToken: cancellation);
            if (json.RootElement.TryGetProperty("node_id", out var node) && AuditReader.All(OsFiles.Instance, folder, new AuditQuery()).FirstOrDefault() is { } line && line.NodeId != node.GetInt32())
            {
                throw new IOException($"The files are the trail of node {line.NodeId}, and the broker is node {node.GetInt32()}. Each node has a trail of its own.");
            }

            return HeadOf($"{json.RootElement.GetProperty("seq")}:{json.RootElement.GetProperty("hash")}") ?? throw new JsonException("Its number or hash is malformed.");
        }
        catch (Exception error) when (error is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new IOException("The answer is not the last line of an audit trail. Check the address.", error);
        }
    }

    private static int Tell(TrailVerification result)
    {
        if (result.Problem is { } problem)
        {
            Console.WriteLine(SafeText.Of($"CHANGED: {problem.File}, line {problem.Line}: {problem.Text}"));
            return Exits.Bad;
        }

        if (result.Lines == 0)
        {
            Console.WriteLine("The trail has no lines yet.");
            return Exits.Ok;
        }

        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"The trail is as it was written: {result.Lines} lines in {result.Files} files, from line {result.FirstSeq} to line {result.Last.Seq}."));
        if (result.LostThrough > 0)
        {
            Console.WriteLine($"Lines 1 to {result.LostThrough} are LOST: the node has got a new data folder. If nobody replaced it on purpose, somebody has removed them.");
        }

        if (result.Repairs > 0)
        {
            Console.WriteLine($"It has mended itself {result.Repairs} times, after a crash or because its file was moved: flymq-cli audit query --type audit.repair");
        }

        if (result.Unproven > 0)
        {
            Console.WriteLine($"{result.Unproven} lines after the last signature are unproven: somebody who can write the file could have replaced them, or cut more.");
        }

        Console.WriteLine($"Keep this elsewhere for the next verification: --head {result.Last.Seq}:{result.Last.Hash}");
        return Exits.Ok;
    }

    private static ChainHead? HeadOf(string text) =>
        text.Trim().Split(':') is [var seq, { Length: 64 } hash] && long.TryParse(seq, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && hash.All(char.IsAsciiHexDigitLower)
            ? new ChainHead(number, hash)
            : null;
}
