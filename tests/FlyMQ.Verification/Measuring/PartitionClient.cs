using System.Buffers;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Measuring;

/// <summary>
/// Writes records to one partition, each with a value of its own, and remembers those that were acknowledged. It sends
/// nothing twice. A request without an answer has the error REQUEST_TIMED_OUT. Not thread-safe.
/// </summary>
internal sealed class PartitionClient(ClusterUnderTest cluster, string topic, int index) : IDisposable
{
    private const short ProduceVersion = 9;
    private const short FetchVersion = 12;

    private readonly List<(long Offset, string Value)> _acknowledged = [];
    private BrokerConnection? _connection;

    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(2);

    public int Leader => cluster.Routes.LeaderOf(topic, index).Node;

    /// <summary>Writes one batch.</summary>
    /// <param name="to">Null for the leader. Then the client stops waiting when it learns of another one.</param>
    public async Task<ErrorCode> WriteAsync(short acks, int records = 1, int padding = 0, int? to = null)
    {
        string[] values =
        [
            .. Enumerable.Range(0, records).Select(_ => $"{Guid.NewGuid():N}{new string('.', padding)}"),
        ];
        using var batch = new RecordBatchBuilder();
        foreach (var value in values)
        {
            batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, Encoding.ASCII.GetBytes(value));
        }

        ProduceRequest request = new()
        {
            Acks = acks,
            TimeoutMs = (int)RequestTimeout.TotalMilliseconds,
            TopicData =
            [
                new()
                {
                    Name = topic,
                    PartitionData = [new() { Index = index, Records = new ReadOnlySequence<byte>(batch.Build()) }],
                },
            ],
        };
        var answer = (await AskAsync(to, link => link.AskAsync(request, ProduceVersion)))
            ?.Responses[0]
            .PartitionResponses[0];
        if (answer?.ErrorCode == ErrorCode.None)
        {
            _acknowledged.AddRange(values.Select((value, i) => (answer.BaseOffset + i, value)));
        }

        return answer?.ErrorCode ?? ErrorCode.RequestTimedOut;
    }

    /// <summary>Fetches once, as a consumer.</summary>
    /// <param name="from">Null for the leader.</param>
    public async Task<(ErrorCode Error, List<(long Offset, string Value)> Records)> ReadAsync(
        long offset,
        int? from = null
    )
    {
        FetchRequest request = new()
        {
            MaxBytes = 1 << 20,
            Topics =
            [
                new()
                {
                    Topic = topic,
                    Partitions =
                    [
                        new()
                        {
                            Partition = index,
                            FetchOffset = offset,
                            PartitionMaxBytes = 1 << 20,
                        },
                    ],
                },
            ],
        };
        var answer = (await AskAsync(from, link => link.AskAsync(request, FetchVersion)))?.Responses[0].Partitions[0];
        return (
            answer?.ErrorCode ?? ErrorCode.RequestTimedOut,
            answer?.Records is SequenceRecordsSource { Length: > 0 } source ? RecordsIn(source.Records.ToArray()) : []
        );
    }

    /// <summary>Reads the whole partition. A new leader may need a moment until it shows all.</summary>
    /// <returns>Null if every acknowledged record is at its offset, and no record is there twice.</returns>
    public async Task<string?> FindLossAsync()
    {
        Dictionary<long, string> stored = [];
        var (error, records) = await ReadAsync(0);
        for (; records.Count > 0; (error, records) = await ReadAsync(records[^1].Offset + 1))
        {
            records.ForEach(record => stored[record.Offset] = record.Value);
        }

        var lost = _acknowledged.FindAll(record => stored.GetValueOrDefault(record.Offset) != record.Value);
        return lost.Count > 0
                ? $"{topic}-{index} without {lost.Count} of {_acknowledged.Count} acknowledged records, from offset "
                    + $"{lost[0].Offset} on (leader {Leader}, last fetch: {error})"
            : stored.Values.Distinct().Count() < stored.Count ? $"{topic}-{index} with a record twice"
            : null;
    }

    public void Dispose()
    {
        _connection?.Dispose();
        _connection = null;
    }

    private static List<(long Offset, string Value)> RecordsIn(byte[] batches)
    {
        List<(long, string)> records = [];
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            using var opened = OpenedBatch.Open(reader.Current, reader.Header, batches.Length);
            foreach (var record in opened.Records)
            {
                records.Add((record.Offset.Value, Encoding.ASCII.GetString(record.Value)));
            }
        }

        return records;
    }

    private async Task<T?> AskAsync<T>(int? chosen, Func<BrokerConnection, Task<T>> ask)
        where T : class
    {
        var node = chosen ?? Leader;
        if (_connection?.Node != node)
        {
            Dispose();
            _connection = await cluster.TryConnectAsync(node, topic);
        }

        if (_connection is null)
        {
            return null;
        }

        _connection.GivesUpAfter = RequestTimeout;
        try
        {
            var asking = ask(_connection);
            while (await Task.WhenAny(asking, Task.Delay(50)) != asking)
            {
                if ((chosen ?? Leader) != node)
                {
                    Dispose();
                }
            }

            return await asking;
        }
        catch (Exception gone) when (gone is IOException or SocketException or ObjectDisposedException)
        {
            Dispose();
            return null;
        }
    }
}
