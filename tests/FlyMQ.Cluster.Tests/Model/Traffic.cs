namespace FlyMQ.Cluster.Tests.Model;

/// <summary>The kinds of messages. A script can hold one kind and let the others pass.</summary>
[Flags]
internal enum Traffic
{
    None = 0,
    Fetch = 1,
    FetchAnswer = 2,
    Heartbeat = 4,
    Raft = 8,
    Produce = 16,
    All = Fetch | FetchAnswer | Heartbeat | Raft | Produce,
}
