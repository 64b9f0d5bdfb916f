namespace FlyMQ.Cluster.Tests.Model;

/// <summary>What a loop of an <see cref="Actor"/> yields where production code awaits.</summary>
/// <param name="IsOver">Asked after each step of the actor.</param>
/// <param name="Ms">The longest wait; null for no limit.</param>
internal readonly record struct Wait(Func<bool>? IsOver, long? Ms)
{
    public static Wait For(long ms) => new(null, ms);

    public static Wait Until(Func<bool> isOver, long? limitMs = null) => new(isOver, limitMs);
}
