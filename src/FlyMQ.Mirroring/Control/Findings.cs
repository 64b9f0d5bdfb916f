using FlyMQ.Admin.Contracts;
using FlyMQ.Client.Brokers;

namespace FlyMQ.Mirroring.Control;

/// <summary>Collects what is in a mirror's way, and what it leaves out. A source cannot make the lists long. One owner.</summary>
public sealed class Findings
{
    /// <summary>The source cannot be asked now.</summary>
    public const string Unreachable = "source_unreachable";

    /// <summary>This cluster cannot take a change now.</summary>
    public const string Busy = "cluster_busy";

    /// <summary>A group cannot take its positions while it has members here.</summary>
    public const string MembersInTheWay = "group_lacks_offsets";

    public const string MissingRight = "missing_right";
    public const string TopicExists = "topic_exists";

    private const int MaxOfReason = 100,
        MaxLength = 1000;

    private readonly List<MirrorFinding> _problems = [],
        _notes = [];
    private readonly Dictionary<string, int> _counts = [];

    public IReadOnlyList<MirrorFinding> Problems => _problems;

    public IReadOnlyList<MirrorFinding> Notes => _notes;

    /// <summary>Whether a problem may go without an operator.</summary>
    public static bool MayPass(MirrorFinding problem) => problem.Reason is Unreachable or Busy or MembersInTheWay;

    /// <summary>Whether an exception is the source's fault or the network's.</summary>
    public static bool IsOfSource(Exception error) => error is IOException or RefusedException;

    public void Problem(string reason, string summary, string? topic = null, string? group = null) =>
        Add(_problems, new(reason, summary, topic, group));

    public void Problem(Exception ofSource) =>
        Problem(
            (ofSource as RefusedException)?.Refusal switch
            {
                null => Unreachable,
                Refusal.Authorization => MissingRight,
                _ => "source_refuses",
            },
            ofSource.Message
        );

    public void Note(string reason, string summary, string? topic = null, string? group = null) =>
        Add(_notes, new(reason, summary, topic, group));

    public void AddRange(IEnumerable<MirrorFinding> problems, IEnumerable<MirrorFinding> notes)
    {
        foreach (var (list, finding) in problems.Select(p => (_problems, p)).Concat(notes.Select(n => (_notes, n))))
        {
            Add(list, finding);
        }
    }

    /// <summary>Makes a problem of a step's failure at the source.</summary>
    /// <returns>False if it has failed.</returns>
    public async Task<bool> TryAsync(Func<Task> step)
    {
        try
        {
            await step();
            return true;
        }
        catch (Exception error) when (IsOfSource(error))
        {
            Problem(error);
            return false;
        }
    }

    private void Add(List<MirrorFinding> list, MirrorFinding finding)
    {
        var (reason, summary, _, _) = finding;
        var text = string.Concat(summary.Take(MaxLength).Select(c => char.IsControl(c) ? ' ' : c));
        finding = finding with { Summary = text };

        // A step that is repeated finds the same again.
        if (list.Contains(finding))
        {
            return;
        }

        var count = _counts[reason] = _counts.GetValueOrDefault(reason) + 1;
        if (count <= MaxOfReason)
        {
            list.Add(finding);
        }
        else if (count == MaxOfReason + 1)
        {
            list.Add(new MirrorFinding(reason, $"There are more of this kind than the {MaxOfReason} that are listed."));
        }
    }
}
