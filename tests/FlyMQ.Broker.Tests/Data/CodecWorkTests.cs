using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Producing;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>A thousand connections that each sent 231 bytes of zstd kept all other clients waiting for 17 s.</summary>
public sealed class CodecWorkTests
{
    private const int Small = 231, Large = 1 << 20;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private static readonly IPAddress Greedy = IPAddress.Parse("10.0.0.1"), Other = IPAddress.Parse("10.0.0.2");

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Small_batches_stay_on_their_thread_only_while_they_take_little_of_it()
    {
        var work = new CodecWork(_time, WorkLimits.Plenty);
        for (var i = 0; i < 100; i++)
        {
            Assert.True(await StaysAsync(microseconds: 50));
        }

        Assert.True(await StaysAsync(microseconds: 5000));
        Assert.False(await StaysAsync(microseconds: 5000));
        _time.Advance(TimeSpan.FromMilliseconds(50));
        Assert.True(await StaysAsync(microseconds: 50));

        // From the thread pool, because an earlier batch has left this method on a codec's thread.
        Task<bool> StaysAsync(int microseconds) => Task.Run(() => RunAsync(work, Small, Greedy, () => _time.Advance(TimeSpan.FromMicroseconds(microseconds))));
    }

    [Fact]
    public async Task An_address_with_many_slow_batches_holds_up_only_its_own_and_a_client_that_has_gone_leaves_the_line()
    {
        var work = new CodecWork(_time, WorkLimits.Plenty);
        using var done = new ManualResetEventSlim();
        using var gone = new CancellationTokenSource();
        var slow = Enumerable.Range(0, 100).Select(_ => RunAsync(work, Large, Greedy, () => done.Wait(2 * Patience))).ToList();
        var left = RunAsync(work, Large, Greedy, () => Assert.Fail("Its client has gone."), gone.Token);
        try
        {
            Assert.False(await RunAsync(work, Large, Other, () => { }).WaitAsync(Patience));
            await gone.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left.WaitAsync(Patience));
        }
        finally
        {
            done.Set();
        }

        Assert.DoesNotContain(true, await Task.WhenAll(slow).WaitAsync(Patience));
    }

    /// <returns>Whether the batch has stayed on its thread.</returns>
    private static Task<bool> RunAsync(CodecWork work, int bytes, IPAddress network, Action append, CancellationToken abandoned = default) => work.RunAsync(
        bytes, state: 0, _ => network, _ =>
        {
            append();
            return Thread.CurrentThread.Name != "flymq-codec";
        },
        abandoned).AsTask();
}
