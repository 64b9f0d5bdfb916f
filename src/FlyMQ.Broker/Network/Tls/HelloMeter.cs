using System.Buffers;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>
/// Estimates the memory that OpenSSL keeps of a client's TLS hello until the connection ends. It decodes the hello's lists, such as the names of authorities, and a name of four bytes then takes two hundred.
/// Used by the connection's reader.
/// </summary>
internal struct HelloMeter
{
    /// <summary>The memory of an encrypted connection includes a hello of this size.</summary>
    private const int OrdinaryBytes = 1024;

    /// <summary>The densest hello that we have measured takes 48 times its size.</summary>
    private const int Factor = 64;

    private const int HeaderSize = 4, ClientHello = 1;

    // The current message: its type and length in four bytes, and the number of its bytes that have come.
    private uint _header;
    private int _taken;

    // A client may send two hellos, and OpenSSL keeps lists of both.
    private int _helloBytes;

    private readonly long KeptBytes => (long)Factor * Math.Max(0, _helloBytes - OrdinaryBytes);

    /// <param name="messages">The next bytes of the handshake's messages, without the headers of their records. A client may cut them anywhere.</param>
    /// <returns>The memory that they add.</returns>
    public long Add(in ReadOnlySequence<byte> messages)
    {
        var before = KeptBytes;
        for (var reader = new SequenceReader<byte>(messages); reader.TryRead(out var next);)
        {
            if (_taken++ < HeaderSize)
            {
                _header = (_header << 8) | next;
            }
            else if (_header >> 24 == ClientHello)
            {
                _helloBytes++;
            }

            if (_taken == HeaderSize + (_header & 0xFFFFFF))
            {
                _taken = 0;
            }
        }

        return KeptBytes - before;
    }
}
