using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Records;

/// <summary>The subjects <c>TOPIC-key</c> and <c>TOPIC-value</c>. They show that a user may have forgotten to encode or to decode.</summary>
internal sealed record TopicSubjects(string? OfKeys, string? OfValues)
{
    public static TopicSubjects None { get; } = new(null, null);

    /// <summary>Finds those that have a version, and that the user may see.</summary>
    public static async Task<TopicSubjects> FindAsync(Invocation run)
    {
        var topic = run.Get(Names.Topic);
        try
        {
            var subjects = await run.Api.ListAsync<SubjectInfo>(new ApiPath("subjects").With("q", $"{topic}-"));
            string? Find(string name) => subjects.Any(one => one.Name == name && one.Latest is not null) ? name : null;
            return new(Find($"{topic}-key"), Find($"{topic}-value"));
        }
        catch (ApiException)
        {
            // The node may have no registry. A note is no reason to fail, and the command's own requests tell of other faults.
            return None;
        }
    }
}
