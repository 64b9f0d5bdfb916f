using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>One page of a list.</summary>
/// <param name="Next">The <c>cursor</c> of the next page; null on the last one.</param>
/// <param name="Total">The number of items that match, on all pages together.</param>
/// <param name="MissingNodes">Nodes that did not answer. What only they know is missing.</param>
public sealed record Page<T>(IReadOnlyList<T> Items, string? Next, int Total, IReadOnlyList<int> MissingNodes);

/// <summary>The answer to a change that has nothing else to tell.</summary>
/// <param name="Summary">A sentence that says what was done, or would be done in a dry run.</param>
public sealed record ChangeResult(bool DryRun, string Summary)
{
    /// <summary>True if everything was as the request asks already.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Unchanged { get; init; }
}

/// <summary>An error (RFC 9457).</summary>
/// <param name="Detail">What is wrong and how to do it right.</param>
/// <param name="Error">Kafka's name of the error, such as <c>TOPIC_ALREADY_EXISTS</c>, if it has one.</param>
public sealed record ApiProblem(string Title, int Status, string Detail, string? Error = null);
