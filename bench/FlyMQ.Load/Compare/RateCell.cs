namespace FlyMQ.Load.Compare;

/// <summary>A fixed rate, far below what a broker can do: latency from the time that a record should have been sent until a consumer has it.</summary>
internal sealed class RateCell(string name, string title, bool quick, Settings load) : LoadCell(name, title, quick, load)
{
    private long _acknowledged;

    protected override long? KnownBytes(Settings settings) => FixedRate.BytesOf(settings);

    protected override (Result Result, long Records) Load(Settings settings)
    {
        var rate = new FixedRate(settings);
        var result = rate.Run();
        return (result, _acknowledged = rate.Acknowledged);
    }

    protected override void Verify(Settings settings, bool readBack) => Verify(settings, _acknowledged, readBack);
}
