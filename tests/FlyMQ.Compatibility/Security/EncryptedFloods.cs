using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Security;

/// <summary>A client encrypts a million records of TLS, each with one byte, and then sends them at once. It kept the thread of its socket until the last one, and other clients of that thread waited.</summary>
[Trait("long", "hostile")]
public sealed class EncryptedFloods(EncryptedBroker broker) : IClassFixture<EncryptedBroker>
{
    private const int Records = 1_000_000, Tries = 3;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Other_clients_are_answered_meanwhile()
    {
        // A busy machine may pause the broker once.
        List<double> shares = [];
        while (shares.Count < Tries && shares.TrueForAll(share => share > 0.4))
        {
            shares.Add(await LongestWaitAsync());
        }

        Assert.InRange(shares.Min(), 0, 0.4);
    }

    /// <returns>The longest wait of another client, as a share of the flood's time.</returns>
    private async Task<double> LongestWaitAsync()
    {
        using var attacker = new TcpClient();
        await attacker.ConnectAsync(IPAddress.Loopback, broker.Process.Port + 5, Cancel);
        await using var held = new BufferedStream(attacker.GetStream(), 40 * Records);
        await using var encrypted = await HandshakeAsync(held);
        var request = new byte[Records];
        Frames.ApiVersions(1).CopyTo(request, 0);
        BinaryPrimitives.WriteInt32BigEndian(request, Records - sizeof(int));
        for (var i = 0; i < Records; i++)
        {
            encrypted.Write(request, i, 1);
        }

        // New sockets go to each of the broker's threads in turn.
        var others = await Task.WhenAll(Enumerable.Range(0, 2 * Environment.ProcessorCount).Select(_ => RawConnection.OpenAsync(broker.Process.Port, Cancel)));
        var flood = Stopwatch.StartNew();
        var flooding = Task.Run(async () =>
        {
            await held.FlushAsync(Cancel);
            // The broker answers or closes the connection once it has the whole request.
            _ = await encrypted.ReadAsync(new byte[1], Cancel);
        });
        var waits = await Task.WhenAll(others.Select(other => AskUntilAsync(other, flooding)));
        await flooding;
        return waits.Max() / flood.Elapsed;
    }

    private static async Task<TimeSpan> AskUntilAsync(RawConnection connection, Task end)
    {
        using (connection)
        {
            List<TimeSpan> waits = [];
            do
            {
                var asked = Stopwatch.StartNew();
                await connection.SendAsync(Frames.ApiVersions(waits.Count), Cancel);
                await connection.ReceiveAsync(Cancel);
                waits.Add(asked.Elapsed);
                await Task.WhenAny(end, Task.Delay(20, Cancel));
            }
            while (!end.IsCompleted);
            return waits.Max();
        }
    }

    // With TLS 1.2 the broker sends nothing after the handshake, so the buffer is free for writing.
#pragma warning disable CA5398
    private Task<SslStream> HandshakeAsync(Stream stream) => broker.Certificates.HandshakeAsync(stream, Cancel, SslProtocols.Tls12);
#pragma warning restore CA5398
}
