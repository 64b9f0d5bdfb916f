using System.Buffers;
using System.IO.Pipelines;
using FlyMQ.Broker.Network.Tls;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>The test stands for TLS: it reads records below, and passes data on above.</summary>
public sealed class TlsRecordTransportTests
{
    private const byte Handshake = 22, Data = 23;

    private readonly Pipe _received = new(new PipeOptions(pauseWriterThreshold: 0)), _decrypted = new();
    private readonly List<string> _refusals = [];
    private readonly TlsRecordTransport _records;

    public TlsRecordTransportTests() => _records = new TlsRecordTransport(new Duplex(_received.Reader, new Pipe().Writer), _refusals.Add);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task No_read_goes_past_the_end_of_a_record_however_the_bytes_arrive_and_are_taken()
    {
        var random = new Random(1);
        var records = Enumerable.Range(0, 500).Select(_ => Record(Handshake, random.Next(3) * random.Next(200))).ToList();
        byte[] all = [.. records.SelectMany(record => record)];
        var (sent, taken) = (0, 0);
        foreach (var record in records)
        {
            for (var end = taken + record.Length; taken < end;)
            {
                var more = Math.Min(all.Length - sent, random.Next(4) == 0 || sent == taken ? random.Next(1, 9) * random.Next(1, 9) : 0);
                await _received.Writer.WriteAsync(all.AsMemory(sent, more), Cancel);
                sent += more;
                var read = (await _records.ReadAsync(Cancel)).Buffer;
                Assert.Equal(all[taken..Math.Min(sent, end)], read.ToArray());
                var count = random.Next((int)read.Length + 1);
                _records.AdvanceTo(read.GetPosition(count));
                taken += count;
            }
        }
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 7)]
    [InlineData(16_000, 100)]
    public async Task Both_hellos_are_charged_however_they_are_cut(int recordBytes, int takenBytes)
    {
        const byte hello = 1, certificate = 11;
        var kept = 0L;
        var records = new TlsRecordTransport(new Duplex(_received.Reader, new Pipe().Writer), _refusals.Add) { TryKeep = bytes => (kept += bytes) > 0 };
        byte[] messages = [.. Message(hello, 1500), .. Message(0, 0), .. Message(hello, 3020), .. Message(certificate, 9000)];
        foreach (var body in messages.Chunk(recordBytes))
        {
            _received.Writer.Write([.. Record(Handshake, body.Length)[..5], .. body, .. Record(Data, 2)]);
        }

        await _received.Writer.CompleteAsync();
        while ((await records.ReadAsync(Cancel)).Buffer is { IsEmpty: false } read)
        {
            records.AdvanceTo(read.GetPosition(Math.Min(read.Length, takenBytes)));
        }

        Assert.Equal(64 * (1500 + 3020 - 1024), kept);

        static byte[] Message(byte type, int length) => [type, 0, (byte)(length >> 8), (byte)length, .. Enumerable.Repeat(hello, length)];
    }

    [Fact]
    public async Task A_hello_in_the_format_of_SSL_2_is_refused()
    {
        await Assert.ThrowsAsync<ConnectionAbortedException>(() => ReadAsync(0x80));
        Assert.Contains("SSL 2", Assert.Single(_refusals), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_hello_after_the_handshake_ends_the_connection_before_TLS_has_it()
    {
        await ReadAsync(Handshake);
        _records.Establish(new Duplex(_decrypted.Reader, new Pipe().Writer));
        await ReadAsync(Data);
        await Assert.ThrowsAsync<ConnectionAbortedException>(() => ReadAsync(Handshake));
        Assert.Contains("no data", Assert.Single(_refusals), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_record_that_announces_more_than_TLS_allows_ends_the_connection()
    {
        _records.Establish(new Duplex(_decrypted.Reader, new Pipe().Writer));
        var longest = Record(Data, TlsRecordTransport.MaxBodySize);
        await ReadAsync(longest[..5]);
        await ReadAsync(longest[5..]);

        await Assert.ThrowsAsync<ConnectionAbortedException>(() => ReadAsync(Record(Data, TlsRecordTransport.MaxBodySize + 1)[..5]));

        Assert.Equal(["the client announces a TLS record of 18433 bytes; accepted: at most 18432."], _refusals);
    }

    /// <param name="withData">The records with data between two without.</param>
    [Theory]
    [InlineData(0, true)]
    [InlineData(30, true)]
    [InlineData(TlsRecordTransport.BytesForNewKeys / 22, false)]
    public async Task Records_without_data_end_the_connection_unless_they_are_rare(int withData, bool ends)
    {
        var above = _records.Establish(new Duplex(_decrypted.Reader, new Pipe().Writer)).Input;
        var failure = await Xunit.Record.ExceptionAsync(async () =>
        {
            for (var empty = 0; empty < 2 * TlsRecordTransport.MaxEmptyRecords; empty++)
            {
                await ReadAsync(Data);
                for (var i = 0; i < withData; i++)
                {
                    await ReadAsync(Data);
                    await _decrypted.Writer.WriteAsync(new byte[1], Cancel);
                    above.AdvanceTo((await above.ReadAsync(Cancel)).Buffer.End);
                }
            }
        });
        Assert.Equal((ends, ends), (failure is ConnectionAbortedException, failure is not null));
    }

    private static byte[] Record(byte type, int length) => [type, 3, 3, (byte)(length >> 8), (byte)length, .. Enumerable.Range(0, length).Select(i => (byte)i)];

    private Task ReadAsync(byte type) => ReadAsync(Record(type, 22));

    private async Task ReadAsync(byte[] bytes)
    {
        await _received.Writer.WriteAsync(bytes, Cancel);
        _records.AdvanceTo((await _records.ReadAsync(Cancel)).Buffer.End);
    }
}
