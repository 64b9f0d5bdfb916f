using FlyMQ.Storage.Settling;

namespace FlyMQ.Storage.Tests;

/// <summary>The settler wrote 128 MiB at full speed, and meanwhile each acknowledgement took ten times as long as between its rounds.</summary>
public sealed class SettlePaceTests
{
    private const int Mebi = 1 << 20, Piece = 128 << 10;

    private readonly SettlePace _pace;
    private long _journal;
    private long _journalBytesOfSleep;
    private double _pressure;
    private bool _mayWait = true;

    public SettlePaceTests() => _pace = new SettlePace(() => _journal, () => _pressure, () => _mayWait, () => _journal += _journalBytesOfSleep);

    [Fact]
    public void Under_light_load_the_settler_pauses_after_each_small_piece_and_not_after_each_tiny_one()
    {
        var (settled, pausesAt) = (0, new List<int>());
        var pace = new SettlePace(() => 0, () => 0, () => false, () => pausesAt.Add(settled)) { IsLoadLight = () => true };
        for (settled = 1; settled <= 200; settled++)
        {
            pace.Spend(1 << 10);
        }

        Assert.Equal([64, 128, 192], pausesAt);
    }

    [Theory]
    [InlineData(0, 1.25)]
    [InlineData(0.5, 2.25)]
    public void The_settler_stays_in_step_with_the_journal_and_gains_on_it_as_the_tails_fill(double pressure, double ratio)
    {
        (_pressure, _journalBytesOfSleep) = (pressure, 200_000);
        for (var settled = Piece; settled <= 128 * Mebi; settled += Piece)
        {
            _pace.Spend(Piece);
            Assert.InRange(settled - (_journal * ratio), -2 * Mebi, 0);
        }
    }

    [Fact]
    public void Credit_from_a_long_pause_allows_only_a_short_burst()
    {
        _journal = 1L << 40;
        var settled = 0L;
        for (; _pace.Sleeps == 0 && settled < 128 * Mebi; settled += Piece)
        {
            _pace.Spend(Piece);
        }

        Assert.InRange(settled, SettlePace.MaxCredit, SettlePace.MaxCredit + (2 * Piece));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4096)]
    public void Small_pieces_are_settled_soon_when_producers_stop_or_trickle(int journalBytesOfSleep)
    {
        _journalBytesOfSleep = journalBytesOfSleep;
        for (var i = 0; i < 8 * Mebi / 4096; i++)
        {
            _pace.Spend(4096);
        }

        Assert.InRange(_pace.Sleeps, 1, 8 * SettlePace.MaxSleeps);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void The_settler_does_not_sleep_when_it_is_behind_or_awaited_and_owes_nothing_afterwards(double pressure, bool mayWait)
    {
        (_pressure, _mayWait) = (pressure, mayWait);
        _pace.Spend(128 * Mebi);
        (_pressure, _mayWait) = (0, true);
        _pace.Spend(Piece);

        Assert.Equal(0, _pace.Sleeps);
    }
}
