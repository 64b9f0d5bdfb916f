using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>A source with a user for the mirror, and the broker that copies it.</summary>
internal sealed class TwoBrokers : IAsyncDisposable
{
    public const string Password = "the-mirrors-secret";

    public Site Source { get; } = new();

    public Site Copy { get; } = new();

    public MirrorSource Login => new(Source.Guarded, Sasl: new("SCRAM-SHA-256", "mirror", Password));

    /// <param name="mayRead">Whether the mirror's user gets the rights that a mirror needs.</param>
    public static async Task<TwoBrokers> StartAsync(bool mayRead = true, params (string, string)[] settingsOfCopy)
    {
        var both = new TwoBrokers();
        await Task.WhenAll(both.Source.StartAsync(), both.Copy.StartAsync(settingsOfCopy));
        await both.Source.Api.ChangeAsync("PUT users/mirror", new SetPassword(Password));
        if (mayRead)
        {
            await both.Source.AllowAsync(
                new("User:mirror", "Topic", "*", "Read"),
                new("User:mirror", "Topic", "*", "DescribeConfigs"),
                new("User:mirror", "Group", "*", "Describe"),
                new("User:mirror", "Group", "*", "DescribeConfigs"),
                new("User:mirror", "Cluster", "kafka-cluster", "Describe"),
                new("User:mirror", "Cluster", "kafka-cluster", "DescribeConfigs")
            );
        }

        return both;
    }

    public Task<MirrorPlan> MirrorAsync(string topics = ".*") =>
        Copy.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", Login, topics));

    public Task<MirrorStatus> UntilAsync(Func<MirrorStatus, bool> isWanted) =>
        Copy.Api.UntilAsync("mirrors/old", isWanted, pauseMs: 20);

    /// <summary>Waits until the copy's partitions end at these offsets, in the order of topics and partitions.</summary>
    public Task<MirrorStatus> CopiedAsync(params long?[] ends) =>
        UntilAsync(status =>
            status.Topics.SelectMany(t => t.Partitions).Select(p => p.CopiedOffset).SequenceEqual(ends)
        );

    /// <summary>Waits until a group has these offsets in the copy.</summary>
    public Task CommittedAsync(string group, params long[] offsets) =>
        FlyMQ.TestKit.Wire.Until.TrueAsync(
            async () => (await Copy.Kafka.CommittedAsync(group)).SequenceEqual(offsets),
            $"{group} at {string.Join(", ", offsets)}"
        );

    public Task<List<MirrorFinding>> PromoteAsync(PromoteMirror body) => PromoteAsync(Copy.Api, body);

    /// <summary>Repeats a promotion until it is done.</summary>
    /// <returns>The warnings of all answers.</returns>
    public static async Task<List<MirrorFinding>> PromoteAsync(Api api, PromoteMirror body)
    {
        List<MirrorFinding> warnings = [];
        for (var until = DateTime.UtcNow + Kafka.Patience; ; await Task.Delay(50))
        {
            var answer = await api.AskAsync<MirrorPromotion>("POST mirrors/old/promotion", body);
            warnings.AddRange(answer.Warnings);
            if (answer.Done)
            {
                return warnings;
            }

            Assert.True(DateTime.UtcNow < until, string.Join('\n', answer.WaitingFor));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Copy.DisposeAsync();
        await Source.DisposeAsync();
    }
}
