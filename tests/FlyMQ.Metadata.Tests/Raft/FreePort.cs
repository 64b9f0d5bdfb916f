using System.Net;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Metadata.Tests.Raft;

internal static class FreePort
{
    public static IPEndPoint Next() => new(IPAddress.Loopback, FreePorts.Take(1));
}
