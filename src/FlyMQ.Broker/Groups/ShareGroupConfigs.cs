using System.Globalization;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Broker.Groups;

/// <summary>Finds the settings of one share group: its own keys, then the broker's. Pure.</summary>
public static class ShareGroupConfigs
{
    /// <remarks>A group's value may be from before the broker's limits changed, so it is held to them.</remarks>
    public static ShareGroupOptions OptionsOf(string groupId, ShareGroupOptions broker, ClusterImage image)
    {
        var own = OwnOf(groupId, image);
        LimitedSetting Of(string key, LimitedSetting setting) =>
            own.TryGetValue(key, out var text)
                ? setting with
                {
                    Value = Math.Clamp(int.Parse(text, CultureInfo.InvariantCulture), setting.Min, setting.Max),
                }
                : setting;

        return own.Count == 0
            ? broker
            : broker with
            {
                HeartbeatIntervalMs = Of(ShareConfigs.HeartbeatInterval, broker.HeartbeatIntervalMs),
                SessionTimeoutMs = Of(ShareConfigs.SessionTimeout, broker.SessionTimeoutMs),
                LockDurationMs = Of(ShareConfigs.LockDuration, broker.LockDurationMs),
                DeliveryLimit = Of(ShareConfigs.DeliveryLimit, broker.DeliveryLimit),
                MaxLocks = Of(ShareConfigs.MaxLocks, broker.MaxLocks),
            };
    }

    private static IReadOnlyDictionary<string, string> OwnOf(string groupId, ClusterImage image) =>
        image.ConfigsOf(new ConfigResource(ConfigResourceType.Group, groupId));
}
