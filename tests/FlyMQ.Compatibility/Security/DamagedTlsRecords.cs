using System.Net;
using System.Net.Sockets;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Security;

/// <summary>TLS encrypts nothing after a record that it could not decrypt. The answers that were left then failed, and the broker logged that as an error of its own.</summary>
[Trait("long", "hostile")]
public sealed class DamagedTlsRecords(EncryptedBroker broker) : IClassFixture<EncryptedBroker>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_damaged_record_behind_a_produce_is_a_warning_and_no_error()
    {
        using var plain = await RawConnection.OpenAsync(broker.Process.Port, Cancel);
        await plain.SendAsync(Frames.MetadataOf(1, "damaged"), Cancel);
        await plain.ReceiveAsync(Cancel);

        // The record has to arrive before the flush is over, which is a race.
        for (var i = 0; i < 30; i++)
        {
            await ProduceAndDamageAsync();
        }

        await broker.Process.UntilLoggedAsync("cannot be decrypted");
        Assert.DoesNotContain("encryption operation failed", await File.ReadAllTextAsync(broker.Process.LogFile, Cancel), StringComparison.Ordinal);
    }

    private async Task ProduceAndDamageAsync()
    {
        using var client = new TcpClient { NoDelay = true };
        await client.ConnectAsync(IPAddress.Loopback, broker.MutualPort, Cancel);
        await using var tls = await broker.Certificates.HandshakeAsync(client.GetStream(), Cancel);
        byte[] damaged = [23, 3, 3, 0, 32, .. new byte[32]];
        await tls.WriteAsync(Frames.ProduceTo(1, "damaged", 0, acks: -1, Frames.Batch(new byte[100])), Cancel);
        await client.GetStream().WriteAsync(damaged, Cancel);
        try
        {
            await client.GetStream().CopyToAsync(Stream.Null, Cancel).WaitAsync(TimeSpan.FromMinutes(1), Cancel);
        }
        catch (IOException)
        {
            // A reset ends the connection as well as a close does.
        }
    }
}
