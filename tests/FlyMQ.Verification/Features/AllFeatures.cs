using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Stores;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Features;

/// <summary>A soak of a cluster in namespaces with everything on: tiering, compaction, all kinds of group, schemas and a mirror.</summary>
internal sealed class AllFeatures(FeatureScene scene, string binary) : IFeatureCheck
{
    private readonly IFeatureCheck[] _checks =
    [
        new ResourceCheck(scene),
        new StreamCheck(scene),
        new TableCheck(scene, isTiered: false),
        new TableCheck(scene, isTiered: true),
        new QueueCheck(scene),
        new SchemaCheck(scene),
        new MirrorCheck(scene, binary),
    ];

    public string Summary => string.Join('\n', _checks.Select(check => $"  {check.Summary}"));

    public static async Task<int> SoakAsync(LoadOptions options, TextWriter output, CancellationToken interrupt)
    {
        Librdkafka.EnsureLoaded();
        await using var store = await LocalStore.StartAsync("minio", PrivateNetwork.SharedHost);
        AllFeatures? features = null;
        options = options with
        {
            IsTiered = true,
            // What the runtime takes for its heap in a container of that size.
            HeapBytes = (long)ResourceCheck.NodeMebibytes * 3 / 4 << 20,
            Settings = new(store.Settings)
            {
                ["tiering.catalog_interval_ms"] = "2000",
                ["tiering.sweep_interval_ms"] = "60000",
                ["schemas.listen"] = $"0.0.0.0:{SchemaCheck.Port}",
            },
            Features = scene => features = new AllFeatures(scene, options.Binary),
        };
        var code = await Soak.RunAsync(options, output, interrupt);
        await output.WriteLineAsync(features?.Summary);
        return code;
    }

    public async Task StartAsync()
    {
        foreach (var check in _checks)
        {
            await check.StartAsync();
        }
    }

    public async Task VerifyAsync()
    {
        foreach (var check in _checks)
        {
            await check.VerifyAsync();
        }
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_checks.Select(check => check.DisposeAsync().AsTask()));
}
