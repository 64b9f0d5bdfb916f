using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Clients;

/// <summary>kcat as a member of a group: librdkafka in a process that can be killed. It never commits by itself.</summary>
internal sealed partial class KcatMember : IMember
{
    private const string Format = "%p|%o|%k|%s\\n";
    private readonly MemberState _state = new();
    private readonly Process _process;
    private readonly Task _reading;

    public KcatMember(string bootstrap, MemberSettings settings)
    {
        Programs.Require("kcat");
        string[] arguments =
        [
            "-b", bootstrap, "-G", settings.Group, "-u", "-f", Format,
            "-X", "auto.offset.reset=earliest", "-X", "enable.auto.commit=false",
            "-X", $"session.timeout.ms={settings.SessionTimeoutMs}", "-X", "heartbeat.interval.ms=500",
            "-X", $"partition.assignment.strategy={settings.Assignor}",
            settings.Topic,
        ];
        _process = Process.Start(new ProcessStartInfo("kcat", arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        _reading = Task.WhenAll(ReadLinesAsync(_process.StandardOutput, Record), ReadLinesAsync(_process.StandardError, Rebalance));
    }

    public IReadOnlyList<int> Assignment => _state.Assignment;

    public int Assignments => _state.Assignments;

    public IReadOnlyList<TestRecord> Records => _state.Records;

    public Task CommitAsync() => throw new NotSupportedException("kcat commits by itself or not at all");

    public async Task KillAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        await _reading;
    }

    public void ThrowIfBroken() => _state.ThrowIfBroken();

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
    }

    // Only whole lines count. kcat writes each field by itself, so a kill can cut its last line, and ReadLine would return that part too.
    private async Task ReadLinesAsync(StreamReader output, Action<string> take)
    {
        try
        {
            var buffer = new char[4096];
            var rest = "";
            while (await output.ReadAsync(buffer) is var count and > 0)
            {
                var lines = string.Concat(rest, buffer.AsSpan(0, count)).Split('\n');
                Array.ForEach(lines[..^1], take);
                rest = lines[^1];
            }
        }
        catch (Exception error)
        {
            _state.Broke(error);
        }
    }

    private void Record(string line)
    {
        var parts = line.Split('|', 4);
        _state.Add([
            TestRecord.Of(parts[2], parts[3]) with
            {
                Partition = int.Parse(parts[0], CultureInfo.InvariantCulture),
                Offset = long.Parse(parts[1], CultureInfo.InvariantCulture),
            },
        ]);
    }

    // kcat says "% Group g rebalanced (memberid m): assigned: topic [0], topic [1]" and "…: revoked: …" on its error output.
    private void Rebalance(string line)
    {
        var partitions = PartitionInBrackets().Matches(line).Select(match => int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture));
        if (line.Contains("assigned:", StringComparison.Ordinal))
        {
            _state.Assigned(partitions);
        }
        else if (line.Contains("revoked:", StringComparison.Ordinal))
        {
            _state.Lost(partitions);
        }
        else if (line.StartsWith("% ERROR", StringComparison.Ordinal) && !line.Contains("Transport", StringComparison.Ordinal))
        {
            _state.Broke(new InvalidOperationException(line));
        }
    }

    [GeneratedRegex(@"\[(\d+)\]")]
    private static partial Regex PartitionInBrackets();
}
