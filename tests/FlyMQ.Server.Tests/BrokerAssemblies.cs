using System.Reflection;

namespace FlyMQ.Server.Tests;

/// <summary>The broker's assemblies from FlyMQ.Replication upwards, so that a test of all types finds a new feature's too.</summary>
internal static class BrokerAssemblies
{
    public static IReadOnlyList<Assembly> All { get; } =
    [
        .. Directory
            .GetFiles(AppContext.BaseDirectory, "FlyMQ.*.dll")
            .Select(Path.GetFileNameWithoutExtension)
            .Except(["FlyMQ.Server.Tests", "FlyMQ.TestKit"])
            .Append("flymq")
            .Select(name => Assembly.Load(name!))
            .Where(assembly =>
                assembly
                    .GetReferencedAssemblies()
                    .Append(assembly.GetName())
                    .Any(name => name.Name is "FlyMQ.Replication" or "FlyMQ.Broker")
            ),
    ];
}
