using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using FlyMQ.Load.Cluster;

namespace FlyMQ.Load.Compare;

/// <summary>The options of a comparison, and what they are when nobody gives them.</summary>
internal static class CompareCommand
{
    // The rest of the ten minutes is for cleaning up.
    private static readonly TimeSpan QuickLimit = TimeSpan.FromSeconds(580);

    public static Command Create()
    {
        var binaries = new Option<string[]>("--binary") { DefaultValueFactory = _ => ["flymq=dist/flymq"], Description = "A build of FlyMQ, as PATH or NAME=PATH. Several can be compared" };
        var brokers = new Option<string>("--brokers") { Description = "Names, with commas between them: those of --binary, kafka, and kafka-flush, which flushes each message" };
        var pattern = new Option<string>("--cells") { Description = "Measures only the cells whose name has a match of this regular expression; --list names them" };
        var rounds = new Option<int?>("--rounds") { Description = "How often each cell is measured (5)" };
        var seconds = new Option<double?>("--seconds") { Description = "The length of a run (10)" };
        var minute = new Option<string>("--minute") { Description = "In the cells whose name has a match of this regular expression, the load lasts a minute" };
        var quick = new Option<bool>("--quick") { Description = "The cells that tell most, 2 rounds of 4 s, without kafka-flush; 10 minutes at most" };
        var check = new Option<bool>("--check") { Description = "Shows that every cell works with FlyMQ: 1 round of 0.5 s, and each topic is read back" };
        var cold = new Option<bool>("--cold") { Description = "Touches no memory before a run. On a virtual machine the disk then pauses less, and Kafka's page cache is slower" };
        var retention = new Option<long?>("--retention-mb") { Description = "Each topic keeps only so many MB, so that long runs of the produce cells fit a small disk" };
        var json = new Option<string>("--json") { Description = "The file that gets a line for each run (a new one in artifacts/bench)" };
        var list = new Option<bool>("--list") { Description = "Names the cells and measures nothing" };
        var cluster = new Option<bool>("--cluster") { Description = "The cells with three nodes of each broker, 3 rounds of 3 s. Writes a chart beside the JSON" };
        var limit = new Option<int?>("--limit-seconds") { Description = "Leaves out the runs that do not fit this time" };
        var command = new Command("compare", "Measures brokers side by side and prints a table in Markdown") { binaries, brokers, pattern, rounds, seconds, minute, quick, check, cold, retention, json, list, cluster, limit };
        command.SetAction(parsed =>
        {
            var isCluster = parsed.GetValue(cluster);
            var all = isCluster ? ClusterCells.All : Cells.All;
            if (parsed.GetValue(list))
            {
                all.ToList().ForEach(c => Console.WriteLine($"{c.Name,-20} {c.Title}{(c.Quick ? "" : " (not with --quick)")}"));
                return 0;
            }

            var (isQuick, isCheck) = (parsed.GetValue(quick), parsed.GetValue(check));
            var retentionBytes = parsed.GetValue(retention) * 1_000_000;
            if (isCluster && retentionBytes is not null)
            {
                return Fail("--retention-mb does not work with --cluster.");
            }

            string[] ownRetention = retentionBytes is null ? [] : ["--storage.retention_check_interval_ms", "1000"];
            string[] kafkaRetention = retentionBytes is null ? [] : ["log.retention.check.interval.ms=1000"];
            List<BrokerKind> builds = [.. parsed.GetValue(binaries)!.Select(text => Build(text, ownRetention))];
            List<BrokerKind> kafkas = [BrokerKind.Apache("kafka", kafkaRetention), BrokerKind.Apache("kafka-flush", [.. kafkaRetention, "log.flush.interval.messages=1"])];
            kafkas[1] = isCluster ? kafkas[0] with { Name = kafkas[1].Name, FlushesTopics = true } : kafkas[1];
            List<BrokerKind> known = [.. builds, .. kafkas];
            var chosen = parsed.GetValue(brokers)?.Split(',') ?? [.. known.Take(builds.Count + (isCheck ? 0 : isQuick ? 1 : 2)).Select(b => b.Name)];
            if (chosen.FirstOrDefault(name => known.Count(b => b.Name == name) != 1) is { } wrong)
            {
                return Fail($"{wrong} is not the name of one broker. There are {string.Join(", ", known.Select(b => b.Name))}.");
            }

            List<BrokerKind> compared = [.. chosen.Select(name => known.Single(b => b.Name == name))];
            if (compared.Find(b => !File.Exists(b.Command("", 0)[0])) is { } absent)
            {
                return Fail($"{absent.Name}: there is no {absent.Command("", 0)[0]}. --brokers chooses others.");
            }

            if (compared.Exists(b => !b.IsFlyMQ) && Process.RunAndCaptureText(BrokerKind.RunClass, ["-version"]) is { ExitStatus.ExitCode: not 0 } java)
            {
                return Fail($"{java.StandardError.Trim()} --brokers chooses others.");
            }

            var cells = all.Where(c => parsed.GetValue(pattern) is { } wanted ? Regex.IsMatch(c.Name, wanted) : !isQuick || c.Quick).ToList();
            if (cells.Count == 0)
            {
                return Fail("No cell has such a name. --list names them.");
            }

            var file = parsed.GetValue(json) ?? Path.Combine("artifacts", "bench", DateTime.UtcNow.ToString("yyyyMMdd-HHmmss", CultureInfo.InvariantCulture) + ".jsonl");
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(file))!);
            List<string> leftOut = isQuick ? [.. known.Except(compared).Select(b => b.Name), .. all.Except(cells).Select(c => c.Name)] : [];
            // Without a Kafka it is builds of FlyMQ that are compared, and the first one is the old one.
            List<string> against = [.. compared.Intersect(kafkas).DefaultIfEmpty(compared[0]).Select(b => b.Name)];
            var plan = new Plan(
                compared, against, cells,
                parsed.GetValue(rounds) ?? (isCheck ? 1 : isQuick ? 2 : isCluster ? 3 : 5), parsed.GetValue(seconds) ?? (isCheck ? 0.5 : isQuick ? 4 : isCluster ? 3 : 10),
                parsed.GetValue(limit) is { } most ? TimeSpan.FromSeconds(most) : isQuick ? QuickLimit : null,
                isCheck, leftOut, file, parsed.GetValue(cold), retentionBytes)
            {
                IsCluster = isCluster, MinuteCells = parsed.GetValue(minute) is { } longer ? cells.FindAll(c => Regex.IsMatch(c.Name, longer)) : [],
            };
            return new Comparison(plan).Run() ? 0 : 1;
        });
        return command;
    }

    private static BrokerKind Build(string text, string[] options)
    {
        var equals = text.IndexOf('=', StringComparison.Ordinal);
        return BrokerKind.FlyMQ(equals < 0 ? "flymq" : text[..equals], Path.GetFullPath(text[(equals + 1)..]), options);
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine(message);
        return 2;
    }
}
