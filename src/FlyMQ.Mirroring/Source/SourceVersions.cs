using FlyMQ.Client.Brokers;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Copying;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Mirroring.Source;

/// <summary>Tells a plan what the versions of a source's brokers do not allow.</summary>
public static class SourceVersions
{
    /// <summary>Call it after the plan's other requests, whose failures it does not repeat.</summary>
    public static async Task CheckVersionsAsync(
        this SourceCluster source,
        Findings findings,
        CancellationToken cancellation
    )
    {
        var limits = await source.AskEachAsync(
            source.Brokers,
            (_, connection) => Task.FromResult(LimitsOf(connection).ToList()),
            error =>
            {
                if (findings.Problems.All(problem => problem.Summary != error.Message))
                {
                    findings.Problem(error);
                }
            },
            cancellation
        );
        foreach (var limit in limits.SelectMany(ofBroker => ofBroker).Distinct())
        {
            findings.Note("old_source", limit);
        }
    }

    /// <exception cref="RefusedException">No record can be copied from this broker.</exception>
    private static IEnumerable<string> LimitsOf(BrokerConnection connection)
    {
        var (fetch, metadata) = (connection.VersionOf(FetchRequest.Api), connection.VersionOf(MetadataRequest.Api));
        if (metadata < ClusterClient.RightsSince)
        {
            yield return "The source does not tell whether the mirror's user may read its topics. The status will.";
        }

        // KIP-516.
        if (metadata < 10)
        {
            yield return "The source has no topic ids. A topic that is created again there shows as a log that was cut.";
        }

        if (fetch < MirrorFetcher.EpochsVersion)
        {
            yield return "The source proves its log only by the last batch that was copied. If compaction or retention "
                + "takes that during an interruption, the partition gets a warning.";
        }

        // KIP-320.
        if (metadata < 7 || fetch < 9)
        {
            yield return "The source has no leader epochs. A log that is cut by a change of its leader and back, "
                + "between two fetches, may go unnoticed.";
        }
    }
}
