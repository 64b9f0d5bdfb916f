namespace FlyMQ.Verification.Features;

/// <summary>One group follows a tiered topic. At the end a new one reads it all, mostly from the bucket.</summary>
internal sealed class StreamCheck(FeatureScene scene) : IFeatureCheck
{
    private readonly NumberedTopic _topic = new(scene.Load, "stream", NumberedTopic.Padded);
    private readonly SeenNumbers _followed = new();
    private GroupReader? _follower;

    public string Summary => $"{_followed.Count} records of a tiered topic, by two groups of the consumer protocol";

    public async Task StartAsync()
    {
        await _topic.StartAsync(scene.Bootstrap, NumberedTopic.Tiered);
        _follower = scene.Follow(_topic, "follower", _followed);
    }

    public async Task VerifyAsync()
    {
        await _topic.FinishAsync();
        await scene.Chaos.UntilAsync("the follower to read all", () => _followed.FirstMissing(_topic.Sent));
        SeenNumbers again = new();
        await using var latecomer = scene.Follow(_topic, "latecomer", again);
        await scene.Chaos.UntilAsync("the latecomer to read all", () => again.FirstMissing(_topic.Sent));
    }

    public async ValueTask DisposeAsync()
    {
        await (_follower?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _topic.DisposeAsync();
    }
}
