using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Metadata.Tests.Nodes;

public sealed class SilenceLimitTests
{
    private const int Small = 100,
        Large = 1 << 20,
        Period = SilenceLimit.Samples;

    private readonly SilenceLimit _limit = new();

    [Fact]
    public void A_call_goes_on_while_one_byte_moves_in_each_period()
    {
        _limit.Begin(Small);

        Assert.DoesNotContain(true, Enumerable.Range(0, 10_000).Select(i => _limit.IsExceeded(i / Period, true)));
    }

    [Fact]
    public void A_small_request_and_a_handshake_never_get_more_than_one_period()
    {
        Assert.Equal([Period, 2 * Period], [SilenceOf(Large), SilenceOf(Large)]);

        Assert.Equal([Period, Period], [SilenceOf(Small), SilenceOf(Small)]);
        Assert.Equal([Period, Period], [SilenceOf(Large, isConnected: false), SilenceOf(Large, isConnected: false)]);
    }

    [Fact]
    public void Large_requests_get_more_time_after_each_failure_and_less_again_after_quick_answers()
    {
        Assert.Equal([1, 2, 4, 8, 16, 32, 64, 64], Enumerable.Range(0, 8).Select(_ => SilenceOf(Large) / Period));

        for (var i = 0; i < 6; i++)
        {
            _limit.Begin(Large);
            _limit.NoteAnswer();
        }

        Assert.Equal(Period, SilenceOf(Large));
    }

    [Fact]
    public void A_silence_that_was_needed_stays_allowed()
    {
        Assert.Equal([Period, 2 * Period], [SilenceOf(Large), SilenceOf(Large)]);

        for (var call = 0; call < 20; call++)
        {
            _limit.Begin(Large);
            Assert.DoesNotContain(true, Enumerable.Range(0, 3 * Period).Select(_ => _limit.IsExceeded(7, true)));
            _limit.NoteAnswer();
        }
    }

    /// <returns>The samples after the first that a silent call gets.</returns>
    private int SilenceOf(int requestBytes, bool isConnected = true)
    {
        _limit.Begin(requestBytes);
        return Enumerable.Range(0, int.MaxValue).First(_ => _limit.IsExceeded(7, isConnected));
    }
}
