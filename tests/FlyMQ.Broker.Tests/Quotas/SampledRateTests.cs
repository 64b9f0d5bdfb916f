using FlyMQ.Broker.Requests.Quotas;

namespace FlyMQ.Broker.Tests.Quotas;

public sealed class SampledRateTests
{
    private const double Limit = 5000;

    /// <summary>The milliseconds that Kafka 4.4's own classes (Rate and QuotaUtils) compute after each step of the same history: eleven windows of a second, and 5,000 bytes a second.</summary>
    private static readonly long[] Kafka =
    [
        0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
        0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
        0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
        0, 0, 0, 0, 0, 0, 0, 577, 679, 1052, 1860, 1937, 3330, 3347, 3944, 4206, 5560, 5710, 6368, 6893,
        7346, 7548, 7706, 7713, 8524, 9021, 9309, 9116, 7168, 6811, 7168, 7546, 7534, 4994, 5747, 5737, 0, 0, 0, 0,
        0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
        0, 0, 0, 0, 0, 967, 1084, 2811, 3687, 3714, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
        0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 212, 525, 291, 115, 1215, 1697, 2097, 0,
        0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
        0, 0, 0, 252, 297, 585, 1185, 1192, 1966, 2715, 3283, 3417, 4892, 5264, 6569, 7536, 7533, 8273, 8559, 8720,
    ];

    [Fact]
    public void Pauses_are_those_of_Kafka()
    {
        var x = 42L;
        int Next() => (int)((x = ((x * 1_103_515_245) + 12_345) & 0x7fff_ffff) >> 8);

        var rate = new SampledRate(new QuotaWindows());
        var nowMs = 1_000_000L;
        Assert.Equal(Kafka, Kafka.Select(_ =>
        {
            nowMs += Next() % 20 == 0 ? 5000 + (Next() % 10_000) : Next() % 700;
            rate.Record(Next() % 5000, nowMs);
            return (long)Math.Floor(rate.ExcessMs(Limit, nowMs) + 0.5);
        }));
    }
}
