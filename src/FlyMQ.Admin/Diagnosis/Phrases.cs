using System.Globalization;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>Parts of the sentences and commands of a diagnosis.</summary>
internal static class Phrases
{
    /// <summary>The most items that a finding lists, and the most findings of one reason.</summary>
    public const int Listed = 5;

    private static readonly (long Seconds, string Name)[] Units = [(86_400, "d"), (3600, "h"), (60, "min"), (1, "s")];

    public static string Partition(string topic, int partition) => $"partition {partition} of {topic}";

    /// <param name="host">With or without Kafka's slash before it.</param>
    public static string Consumer(string id, string host) =>
        $"{(id.Length == 0 ? "a client without an id" : id)} on {host.TrimStart('/')}";

    public static string Capital(string text) => char.ToUpperInvariant(text[0]) + text[1..];

    /// <summary><c>1 record</c>, <c>1,200 records</c>.</summary>
    public static string Count(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    /// <summary><c>0.25</c>, <c>7.5</c>, <c>1,200</c>.</summary>
    public static string Number(double value) =>
        value.ToString(
            value switch
            {
                < 1 => "0.##",
                < 10 => "0.#",
                _ => "N0",
            },
            CultureInfo.InvariantCulture
        );

    public static string Percent(double part, double whole) => $"{(int)Math.Round(100 * part / whole)}%";

    /// <summary>A time span in its two largest units: <c>3 min 20 s</c>.</summary>
    public static string Time(double seconds)
    {
        var total = Math.Max(1, long.CreateSaturating(Math.Round(seconds)));
        var first = Array.FindIndex(Units, unit => total >= unit.Seconds);
        var (size, name) = Units[first];
        var rest = size == 1 ? 0 : total % size / Units[first + 1].Seconds;
        return rest == 0 ? $"{total / size} {name}" : $"{total / size} {name} {rest} {Units[first + 1].Name}";
    }

    /// <summary>The first few items, and the number of the others.</summary>
    public static string List(IReadOnlyList<string> items) =>
        items.Count > Listed ? $"{string.Join(", ", items.Take(Listed))} and {items.Count - Listed} more"
        : items.Count > 1 ? $"{string.Join(", ", items.SkipLast(1))} and {items[^1]}"
        : items[0];

    /// <summary>A sentence about the lag in some partitions.</summary>
    public static string Waiting(IReadOnlyList<PartitionFacts> partitions)
    {
        var records = partitions.Sum(p => p.Log.Records);
        var place = partitions is [var only] ? only.Name : Count(partitions.Count, "partition");
        var age = Time(partitions.Max(p => p.Log.WaitSeconds));
        return records == 1
            ? $"1 record has waited in {place} for {age}."
            : $"{Count(records, "record")} wait in {place}, the oldest for {age}.";
    }

    public static IEnumerable<string> ShowRecord(string topic, int partition, long offset, long records = 1) =>
        Command(["consume"], topic, "--partition", $"{partition}", "--from", $"{offset}", "--limit", $"{records}");

    public static IEnumerable<string> Reset(string group, string topic, int partition, string to) =>
        Command(["groups", "reset"], group, "--topic", $"{topic}:{partition}", "--to", to);

    /// <summary>A command of <c>flymq-cli</c> for a POSIX shell. There is none if a word has a control character.</summary>
    /// <param name="name">Its argument, if it has one.</param>
    public static IEnumerable<string> Command(string[] command, string? name, params IEnumerable<string> options)
    {
        string[] words = name switch
        {
            null => [.. command, .. options],
            ['-', ..] => [.. command, .. options, "--", name],
            _ => [.. command, name, .. options],
        };
        return words.Any(word => word.Any(char.IsControl))
            ? []
            : [$"flymq-cli {string.Join(' ', words.Select(Quoted))}"];
    }

    private static string Quoted(string word) =>
        word.Length > 0 && word[0] != '=' && word.All(c => char.IsAsciiLetterOrDigit(c) || "._-:=/".Contains(c))
            ? word
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
