using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Hosting.Options;

/// <summary>The cleaner's options, with the changes that were made while the broker runs. Any thread may ask.</summary>
/// <param name="atStart">The options of the configuration file.</param>
internal sealed class CleanerSettings(ConfigResolver configs, IMetadataQuorum metadata, CleanerOptions atStart)
{
    public const string Backoff = "log.cleaner.backoff.ms";
    public const string Buffer = "log.cleaner.dedupe.buffer.size";
    public const string Rate = "log.cleaner.io.max.bytes.per.second";
    public const long LeastBufferBytes = 64 << 10;

    private volatile Known? _known;

    public static CleanerOptions Of(long backoffMs, long bufferBytes, double bytesPerSecond) =>
        new()
        {
            BackoffMs = backoffMs,
            KeyMapBytes = Math.Max(LeastBufferBytes, bufferBytes),
            MaxBytesPerSecond = bytesPerSecond > 0 ? Math.Min(bytesPerSecond, double.MaxValue) : double.MaxValue,
        };

    public CleanerOptions Now()
    {
        var image = metadata.Image;
        if (image.Configs.IsEmpty)
        {
            return atStart;
        }

        if (_known is not { } known || !ReferenceEquals(known.Configs, image.Configs))
        {
            var rate = double.Parse(configs.Broker(image, Rate)!, CultureInfo.InvariantCulture);
            var options = Of(configs.BrokerLong(image, Backoff), configs.BrokerLong(image, Buffer), rate);
            _known = known = new Known(image.Configs, options);
        }

        return known.Options;
    }

    private sealed record Known(object Configs, CleanerOptions Options);
}
