using FlyMQ.Base.Platforms;

namespace FlyMQ.Observability.Process;

/// <summary>
/// The process's limit of open files: a broker holds some for every partition in use, and one for every connection. The runtime
/// raises it by itself under the JIT, and not in a native binary.
/// </summary>
public static class FileHandles
{
    /// <summary>Below this a broker with some thousand partitions in use meets the limit.</summary>
    private const ulong Comfortable = 16_384;

    /// <summary>Raises the soft limit to the hard one; the limit that then holds, null where it is not known.</summary>
    /// <param name="raised">Told the new limit and the former one.</param>
    /// <param name="few">Told instead when the new limit is low.</param>
    public static ulong? Raise(Action<ulong, ulong> raised, Action<ulong, ulong> few)
    {
        if (Platform.Process.RaiseHandleLimit() is not var (before, limit))
        {
            return null;
        }

        if (limit < Comfortable)
        {
            few(limit, before);
        }
        else
        {
            raised(limit, before);
        }

        return limit;
    }

    /// <summary>How many are open; null where it is not known.</summary>
    public static int? CountOpen() => Platform.Process.OpenHandles;

    /// <summary>The most there may be; null where it is not known.</summary>
    public static ulong? Limit() => Platform.Process.MaxHandles;
}
