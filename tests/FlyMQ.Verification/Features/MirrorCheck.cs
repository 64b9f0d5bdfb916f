using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Features;

/// <summary>The cluster mirrors a single node, and a group follows the copy. At the end the mirror is promoted.</summary>
internal sealed class MirrorCheck(FeatureScene scene, string binary) : IFeatureCheck
{
    private readonly BrokerUnderTest _source = new(
        binary,
        Path.Combine(scene.Cluster.Folder, "source"),
        PrivateNetwork.SharedHost
    );
    private readonly NumberedTopic _topic = new(scene.Load, "mirrored", NumberedTopic.Padded);
    private readonly SeenNumbers _followed = new();
    private GroupReader? _follower;

    public string Summary => $"{_followed.Count} mirrored records, at their offsets";

    public async Task StartAsync()
    {
        var address = $"{_source.Host}:{_source.Port}";
        _source.Start([], "commit", new Dictionary<string, string> { ["security.allow_anonymous"] = "true" });
        await _topic.StartAsync(address, new() { ["retention.ms"] = "-1" });
        await scene.RunCliAsync("mirror", "create", "old", "--from", address, "--topics", _topic.Name);
        await scene.Chaos.UntilAsync("the mirrored topic", () =>
            scene.Cluster.Routes.Replicas().ContainsKey($"{_topic.Name}-0") ? null : "none"
        );
        await scene.Chaos.HealAsync();
        _follower = scene.Follow(_topic, "of-the-copy", _followed);
    }

    public async Task VerifyAsync()
    {
        await _topic.FinishAsync();
        await scene.RunCliAsync("mirror", "promote", "old");
        await _source.KillAsync();
        await scene.Chaos.UntilAsync("the follower to read all", () => _followed.FirstMissing(_topic.Sent));
        SeenNumbers again = new();
        await using var latecomer = scene.Follow(_topic, "after-the-promotion", again);
        await scene.Chaos.UntilAsync("the latecomer to read all", () => again.FirstMissing(_topic.Sent));
    }

    public async ValueTask DisposeAsync()
    {
        await (_follower?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _topic.DisposeAsync();
        await _source.DisposeAsync();
    }
}
