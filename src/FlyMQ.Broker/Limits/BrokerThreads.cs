using FlyMQ.Base.Threads;

namespace FlyMQ.Broker.Limits;

/// <summary>The threads on which a broker does the long work of its clients.</summary>
public sealed class BrokerThreads
{
    private BrokerThreads(WorkThreads readers, ThreadShares readerShares, WorkThreads heavy) =>
        (FileReaders, ReaderShares, Heavy) = (readers, readerShares, heavy);

    /// <summary>The threads of a broker that has its process to itself.</summary>
    public static BrokerThreads OfProcess { get; } =
        new(WorkThreads.FileReaders, ThreadShares.FileReaders, WorkThreads.Heavy);

    /// <inheritdoc cref="WorkThreads.FileReaders"/>
    public WorkThreads FileReaders { get; }

    /// <inheritdoc cref="ThreadShares.FileReaders"/>
    public ThreadShares ReaderShares { get; }

    /// <inheritdoc cref="WorkThreads.Heavy"/>
    public WorkThreads Heavy { get; }

    /// <summary>The thread for TLS handshakes in which the client has sent unusually much.</summary>
    public WorkThreads LargeHandshakes { get; } = new("flymq-handshake", maxThreads: 1);

    /// <summary>Threads that no other broker uses.</summary>
    public static BrokerThreads NewOwn()
    {
        var readers = WorkThreads.FileReaders.NewAlike();
        return new BrokerThreads(readers, ThreadShares.OfReaders(readers), WorkThreads.Heavy.NewAlike());
    }

    /// <summary>Ends the threads of a broker as soon as they are idle. Those of the process stay.</summary>
    public void End()
    {
        if (this != OfProcess)
        {
            FileReaders.End();
            Heavy.End();
            LargeHandshakes.End();
        }
    }
}
