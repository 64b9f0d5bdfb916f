using System.Text.RegularExpressions;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Documentation;

namespace FlyMQ.Compatibility.Audit;

/// <summary>The observability guide's section on the audit trail: its types of events and its command lines.</summary>
internal sealed partial record AuditGuide(IReadOnlyList<string> Types, IReadOnlyList<string> Commands)
{
    public static string Text { get; } = File.ReadAllText(Path.Combine(SuiteEnvironment.RepositoryRoot, "tests/FlyMQ.Compatibility/Audit/guide-audit.md"));

    public static AuditGuide Parse(string markdown) => new(
        [.. markdown.Split('\n').Where(line => line.StartsWith('|')).SelectMany(line => Type().Matches(line)).Select(match => match.Groups[1].Value)],
        [.. ShellBlocks.Of(markdown).SelectMany(block => block.Split('\n')).Where(line => line.Length > 0 && !line.StartsWith('#'))]);

    /// <summary>One line for each type of the guide that was not recorded, and for each recorded type that the guide lacks. The trail's lines about itself do not count.</summary>
    public IReadOnlyList<string> Differences(IReadOnlyList<string> recorded) =>
    [
        .. Types.Except(recorded).Select(type => $"no event {type} was recorded"),
        .. recorded.Where(type => !type.StartsWith("audit.", StringComparison.Ordinal)).Except(Types).Select(type => $"the event {type} is not in the guide"),
    ];

    [GeneratedRegex("`([a-z_]+\\.[a-z_]+)`")]
    private static partial Regex Type();
}
