using FlyMQ.Base.Jobs;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Replication.Cluster;
using FlyMQ.Replication.Local;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Topics;

/// <summary>Starts and deletions on a full disk used up the metadata log's reserve. Then the broker did not start any more.</summary>
public sealed class RegistrationTests
{
    private const int Node = 1;

    private readonly InMemoryMetadataQuorum _metadata = new(Node);
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task A_broker_starts_under_its_last_registration_and_registers_when_there_is_room()
    {
        var (last, next) = (At(9092), At(9092));
        await _metadata.ProposeAsync(last);
        _metadata.Refusal = new CommandResult(ErrorCode.KafkaStorageError, "The disk is full.");
        await using var registration = NewRegistration();
        await registration.StartAsync(next, TestContext.Current.CancellationToken);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(last.IncarnationId, _metadata.Image.BrokerOrNull(Node)!.IncarnationId);

        _metadata.Refusal = null;
        Assert.True(SpinWait.SpinUntil(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                return _metadata.Image.BrokerOrNull(Node)!.IncarnationId == next.IncarnationId;
            },
            TimeSpan.FromSeconds(30)));
    }

    /// <param name="lastPort">0 for a broker that has never registered.</param>
    [Theory]
    [InlineData(0, ErrorCode.KafkaStorageError)]
    [InlineData(9093, ErrorCode.KafkaStorageError)]
    [InlineData(9092, ErrorCode.RequestTimedOut)]
    public async Task Any_other_refusal_ends_the_start(int lastPort, ErrorCode error)
    {
        if (lastPort > 0)
        {
            await _metadata.ProposeAsync(At(lastPort));
        }

        _metadata.Refusal = new CommandResult(error, "The log took nothing.");
        await using var registration = NewRegistration();
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => registration.StartAsync(At(9092), TestContext.Current.CancellationToken));
        Assert.Equal("The broker could not register as node 1: The log took nothing.", refusal.Message);
    }

    private static RegisterBroker At(int port) => new(Guid.NewGuid(), Node, Guid.NewGuid(), [new BrokerEndpoint("clients", "localhost", port, 0)], Rack: null, StartFenced: false);

    private Registration NewRegistration() => new(_metadata, new JobBoard(_time, (job, error) => Assert.Fail($"{job}: {error}"), Assert.Fail), new TopicEvents(NullLogger.Instance));
}
