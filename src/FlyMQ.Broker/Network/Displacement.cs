namespace FlyMQ.Broker.Network;

/// <summary>Chooses the HTTP connection that has to go for a new one.</summary>
public static class Displacement
{
    /// <summary>
    /// The oldest idle connection of the older half, or else the oldest of all. One of the newer half may only seem idle: its request, or the end of its answer, may be on its way.
    /// </summary>
    /// <param name="connections">At least one, the oldest first. Age counts from the last thing that a connection did.</param>
    /// <param name="isAsking">True while a request of the connection is being answered.</param>
    public static T Choose<T>(IReadOnlyCollection<T> connections, Func<T, bool> isAsking) =>
        connections.Take((connections.Count + 1) / 2).FirstOrDefault(connection => !isAsking(connection), connections.First());
}
