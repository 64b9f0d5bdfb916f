using System.Buffers;
using System.IO.Pipelines;
using FlyMQ.Broker.Network;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>A thread of the test stands for the one that polls sockets. It hands the reader one byte after the other, and each costs the reader a tenth of a turn.</summary>
public sealed class YieldingTransportTests
{
    private const int Bytes = 100;

    private readonly FakeTimeProvider _time = new();
    private readonly Pipe _received = new(new PipeOptions(readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));

    [Theory]
    [InlineData(false, false, 11)]
    [InlineData(true, false, Bytes)]
    [InlineData(false, true, Bytes)]
    public async Task A_client_keeps_the_polling_thread_only_for_a_turn_unless_it_pauses_or_shakes_hands(bool pauses, bool isInHandshake, int readOnThatThread)
    {
        var input = new YieldingTransport(new Duplex(_received.Reader, new Pipe().Writer), _time) { IsSuspended = isInHandshake }.Input;
        List<(byte Value, bool IsOnPool)> read = [];
        await await Task.Factory.StartNew(Poll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        Assert.Equal(Enumerable.Range(0, Bytes).Select(i => (byte)i), read.Select(r => r.Value));
        Assert.Equal(readOnThatThread, read.TakeWhile(r => !r.IsOnPool).Count());

        Task Poll()
        {
            var reading = ReadAsync();
            for (var i = 0; i < Bytes; i++)
            {
                _time.Advance(pauses ? YieldingTransport.MinPause : TimeSpan.Zero);
                Assert.True(_received.Writer.WriteAsync(new[] { (byte)i }).AsTask().IsCompletedSuccessfully);
            }

            return reading;
        }

        async Task ReadAsync()
        {
            while (read.Count < Bytes)
            {
                var result = await input.ReadAsync();
                read.AddRange(result.Buffer.ToArray().Select(value => (value, Thread.CurrentThread.IsThreadPoolThread)));
                input.AdvanceTo(result.Buffer.End);
                _time.Advance(ClientConnection.Turn / 10);
            }
        }
    }
}
