using System.Text;
using System.Text.RegularExpressions;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Durability;

/// <summary>
/// The kernel's view of a flush: no answer to a produce leaves before a write that holds the batch has completed on a file opened with O_DSYNC. The test knows the batch by a word
/// in it, the answer by its correlation id, which is four letters.
/// </summary>
public sealed partial class FlushBeforeAnswer
{
    private const int Requests = 40;

    [Fact]
    public async Task No_answer_to_acks_all_or_1_leaves_before_its_batch_is_on_stable_storage() => Assert.Empty(await UncoveredAsync("commit"));

    [Fact]
    [Trait("long", "kills")]
    public async Task The_same_trace_shows_answers_that_leave_early_when_nothing_is_flushed() => Assert.Equal(Requests, (await UncoveredAsync("none")).Count);

    private static async Task<List<string>> UncoveredAsync(string sync)
    {
        Assert.SkipWhen(SuiteEnvironment.IsKafka, "This is about FlyMQ's own promise.");
        var strace = Programs.Require("strace");
        var cancel = TestContext.Current.CancellationToken;
        var trace = Path.Combine(Path.GetTempPath(), $"flymq-strace-{Guid.NewGuid():n}");
        try
        {
            await using (var broker = await BrokerProcess.StartAsync(new BrokerSettings
            {
                Wrapper = [strace, "-f", "--seccomp-bpf", "-s", "400", "-e", "trace=openat,open,pwrite64,pwritev,pwritev2,sendmsg,sendto,fsync,fdatasync", "-o", trace],
                FlyMQ = new Dictionary<string, string> { ["storage.sync"] = sync },
            }))
            {
                using var connection = await RawConnection.OpenAsync(broker.Port, cancel);
                await connection.SendAsync(Frames.MetadataOf(1, "traced"), cancel);
                await connection.ReceiveAsync(cancel);
                for (var i = 0; i < Requests; i++)
                {
                    await connection.SendAsync(Frames.ProduceTo(CorrelationId(i), "traced", 0, i % 2 == 0 ? Frames.AcksAll : (short)1, Frames.Batch(Encoding.ASCII.GetBytes(Word(i)))), cancel);
                    await connection.ReceiveAsync(cancel);
                }

                await broker.StopAsync();
            }

            return Uncovered(await File.ReadAllLinesAsync(trace, cancel));
        }
        finally
        {
            File.Delete(trace);
        }
    }

    private static List<string> Uncovered(string[] lines)
    {
        var durableFiles = new HashSet<string>(StringComparer.Ordinal);
        var covered = new HashSet<string>(StringComparer.Ordinal);
        var answered = new HashSet<string>(StringComparer.Ordinal);
        var uncovered = new List<string>();
        foreach (var call in Calls(lines))
        {
            if (Opened().Match(call) is { Success: true } opened)
            {
                var descriptor = opened.Groups["fd"].Value;
                _ = opened.Groups["flags"].Value.Contains("O_DSYNC", StringComparison.Ordinal) ? durableFiles.Add(descriptor) : durableFiles.Remove(descriptor);
            }
            else if (Written().Match(call) is { Success: true } written && durableFiles.Contains(written.Groups["fd"].Value))
            {
                covered.UnionWith(Words().Matches(call).Select(m => m.Value));
            }
            else if (Sent().IsMatch(call))
            {
                foreach (var answer in Answers().Matches(call).Select(m => m.Value))
                {
                    answered.Add(answer);
                    if (!covered.Contains($"word-{answer[1..]}-"))
                    {
                        uncovered.Add(answer);
                    }
                }
            }
        }

        Assert.Equal(Requests, answered.Count);
        return uncovered;
    }

    /// <summary>
    /// The calls in the order that counts: a file is opened or written when the call has returned, and an answer is on its way when the call begins. strace writes a call in two lines when
    /// another thread makes one meanwhile.
    /// </summary>
    private static IEnumerable<string> Calls(string[] lines)
    {
        const string unfinished = "<unfinished ...>";
        var begun = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var line in lines)
        {
            var thread = line.Split(' ', 2)[0];
            if (line.EndsWith(unfinished, StringComparison.Ordinal) && !Sent().IsMatch(line))
            {
                begun[thread] = line[..^unfinished.Length];
            }
            else if (Resumed().Match(line) is { Success: true } resumed)
            {
                if (begun.Remove(thread, out var beginning))
                {
                    yield return beginning + line[(resumed.Index + resumed.Length)..];
                }
            }
            else
            {
                yield return line;
            }
        }
    }

    private static string Word(int i) => $"word-{i:D3}-";

    private static int CorrelationId(int i) => System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(Encoding.ASCII.GetBytes($"R{i:D3}"));

    [GeneratedRegex(@"open(at)?\(.*?(?<flags>O_\S+).*= (?<fd>\d+)$")]
    private static partial Regex Opened();

    [GeneratedRegex(@"pwrite(64|v|v2)\((?<fd>\d+),.*= \d+$")]
    private static partial Regex Written();

    [GeneratedRegex(@"<\.\.\. \w+ resumed>")]
    private static partial Regex Resumed();

    [GeneratedRegex(@"word-\d{3}-")]
    private static partial Regex Words();

    [GeneratedRegex(@"send(msg|to)\(")]
    private static partial Regex Sent();

    [GeneratedRegex(@"R\d{3}")]
    private static partial Regex Answers();
}
