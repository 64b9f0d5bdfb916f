using System.Reflection;
using FlyMQ.Admin.Api;
using FlyMQ.Broker.Metrics;
using FlyMQ.Observability.Metrics;
using FlyMQ.TestKit.Telemetry;

namespace FlyMQ.Server.Tests.Exporters;

/// <summary>The declarations of metrics. That the page shows them so is tested with the real process.</summary>
public sealed class MetricFamiliesTests
{
    [Fact]
    public void The_fixed_metrics_are_declared_with_their_types_and_labels()
    {
        var declared = typeof(MetricFamilies)
            .GetFields(BindingFlags.Public | BindingFlags.Static)
            .Select(f => (MetricFamily)f.GetValue(null)!)
            .Select(f => FixedMetrics.Describe(f.Name, f.Labels, f.Type.ToString()));
        Assert.Equal(FixedMetrics.All, declared.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Every_metric_is_documented_and_every_documented_metric_is_declared()
    {
        var documented = FixedMetrics.NamesIn(File.ReadAllText(Path.Combine(Repository.Root, "docs/metrics.md")));
        // Wherever a section declares them.
        var declared = BrokerAssemblies
            .All.SelectMany(assembly => assembly.GetTypes())
            .SelectMany(t =>
                t.GetFields(
                    BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.DeclaredOnly
                )
            )
            .Where(f => f.FieldType == typeof(MetricFamily))
            .Select(f => ((MetricFamily)f.GetValue(null)!).Name)
            .ToList();
        Assert.Equal(declared.Order(StringComparer.Ordinal), documented.Order(StringComparer.Ordinal));
    }
}
