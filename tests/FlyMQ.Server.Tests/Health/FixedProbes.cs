using YamlDotNet.RepresentationModel;

namespace FlyMQ.Server.Tests.Health;

/// <summary>The probes that the example for Kubernetes and the chart both have.</summary>
internal static class FixedProbes
{
    public static void Check(YamlNode container)
    {
        Assert.Equal(Probe("/live", seconds: 10), container["livenessProbe"]);
        Assert.Equal(Probe("/ready", seconds: 5), container["readinessProbe"]);
    }

    private static YamlNode Probe(string path, int seconds) =>
        new YamlMappingNode
        {
            {
                "httpGet",
                new YamlMappingNode { { "path", path }, { "port", "9095" } }
            },
            { "initialDelaySeconds", $"{seconds}" },
            { "periodSeconds", $"{seconds}" },
        };
}
