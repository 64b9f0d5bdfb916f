using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;

namespace FlyMQ.Mirroring.Source;

/// <summary>A value that holds for a group at the source, and the level that has decided it.</summary>
public sealed record SourceGroupKey(string Key, string Value, ConfigSource Level);

/// <summary>Reads the keys of a source's groups (KIP-848, KIP-1142).</summary>
internal static class SourceGroupKeys
{
    private const int GroupsOfRequest = 100;

    /// <summary>The groups that have keys of their own. Null if the source does not tell.</summary>
    public static async Task<HashSet<string>?> ConfiguredGroupsAsync(
        this SourceCluster source,
        int broker,
        Findings findings,
        CancellationToken cancellation
    )
    {
        var answers = await source.AskEachAsync([broker], ListAsync, failed: null, cancellation);
        if (answers[0] is not { } answer)
        {
            return null;
        }

        if (answer.ErrorCode == ErrorCode.ClusterAuthorizationFailed)
        {
            findings.Note(
                GroupKeyRules.LeftOut,
                "The keys of groups that have not read yet are not copied. The mirror's user needs DescribeConfigs on the cluster."
            );
            return null;
        }

        RefusedException.ThrowIfError(answer.ErrorCode, "list the groups that have keys");
        return [.. answer.ConfigResources.Select(resource => resource.ResourceName)];

        async Task<ListConfigResourcesResponse?> ListAsync(int _, BrokerConnection connection)
        {
            try
            {
                var request = new ListConfigResourcesRequest { ResourceTypes = [(sbyte)ConfigResourceType.Group] };
                return connection.VersionOf(ListConfigResourcesRequest.Api) < 1
                    ? null
                    : await connection.AskAsync(request, cancellation);
            }
            catch (RefusedException error) when (error.Refusal == Refusal.Unsupported)
            {
                return null;
            }
        }
    }

    /// <summary>Gives the keys of each group to <paramref name="take"/>, or null if the mirror's user may not read them.</summary>
    public static async Task GroupKeysAsync(
        this SourceCluster source,
        IEnumerable<string> groups,
        Action<string, List<SourceGroupKey>?> take,
        CancellationToken cancellation
    )
    {
        foreach (var some in groups.Chunk(GroupsOfRequest))
        {
            var results = await DescribeAsync(some, keys: null);
            string[] withLetters = [.. some.Where(group => results[group].SelectMany(KeysOf).Any(NamesLetters))];
            var users =
                withLetters.Length == 0 ? null : await DescribeAsync(withLetters, [ShareConfigs.DeadLetterUser]);
            foreach (var group in some)
            {
                var error = results[group].FirstOrDefault()?.ErrorCode ?? ErrorCode.RequestTimedOut;
                if (error == ErrorCode.GroupAuthorizationFailed)
                {
                    take(group, null);
                }
                else if (error != ErrorCode.InvalidRequest)
                {
                    // That error comes from a Kafka before 4.0, whose groups have no keys.
                    RefusedException.ThrowIfError(error, $"get the keys of the group {group}");
                    take(
                        group,
                        [.. results[group].Concat(users?[group] ?? []).SelectMany(KeysOf).DistinctBy(k => k.Key)]
                    );
                }
            }
        }

        async Task<ILookup<string, DescribeConfigsResponse.DescribeConfigsResult>> DescribeAsync(
            string[] names,
            List<string>? keys
        )
        {
            var request = new DescribeConfigsRequest
            {
                Resources =
                [
                    .. names.Select(name => new DescribeConfigsRequest.DescribeConfigsResource
                    {
                        ResourceType = (sbyte)ConfigResourceType.Group,
                        ResourceName = name,
                        ConfigurationKeys = keys,
                    }),
                ],
            };
            return (await source.AskAnyAsync(request, cancellation)).Results.ToLookup(result => result.ResourceName);
        }
    }

    private static bool NamesLetters(SourceGroupKey key) =>
        key is { Key: ShareConfigs.DeadLetterTopic, Value.Length: > 0 };

    private static IEnumerable<SourceGroupKey> KeysOf(DescribeConfigsResponse.DescribeConfigsResult result) =>
        from config in result.Configs
        where config.Value is not null
        select new SourceGroupKey(config.Name, config.Value!, (ConfigSource)config.ConfigSource);
}
