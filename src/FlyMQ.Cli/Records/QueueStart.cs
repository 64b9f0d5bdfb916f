using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;

namespace FlyMQ.Cli.Records;

/// <summary>Finds out whether a share group is about to begin behind the records that its topic has.</summary>
internal static class QueueStart
{
    /// <returns>Null if no record is left out, or the admin API does not say.</returns>
    public static async Task<string?> NoticeAsync(AdminCalls api, string group, string topic)
    {
        try
        {
            var configs = await api.ListAsync<ConfigInfo>(ApiPath.Of("groups", group, "configs"));
            return
                configs.Any(config => config is { Name: "share.auto.offset.reset", Value: "latest" })
                && !await HasBegunAsync(api, group, topic)
                && (await api.GetAsync<TopicInfo>(ApiPath.Of("topics", topic))).Records is > 0 and var records
                ? $"The group {group} begins at the end of {topic}, and leaves out {Words.Count(records, "earlier record")}. "
                    + "For those, stop its workers and use: flymq-cli groups reset --to earliest"
                : null;
        }
        catch (ApiException error) when (error.Status is not null)
        {
            // A worker needs fewer rights than these questions, and waits for a topic or a coordinator by itself.
            return null;
        }
    }

    private static async Task<bool> HasBegunAsync(AdminCalls api, string group, string topic)
    {
        try
        {
            var offsets = await api.ListAsync<GroupOffset>(ApiPath.Of("groups", group, "offsets"));
            return offsets.Any(offset => offset.Topic == topic && offset.Committed is not null);
        }
        catch (ApiException error) when (error.Error == "GROUP_ID_NOT_FOUND")
        {
            return false;
        }
    }
}
