using System.Buffers.Binary;
using System.Diagnostics;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;

namespace FlyMQ.Cli.Records;

/// <summary>Builds record batches, which the broker passes on as they are.</summary>
internal sealed class BatchOutbox : IOutbox
{
    /// <summary>The API limits a user's requests, whatever their size.</summary>
    private const int RequestBytes = 4 << 20;

    private readonly AdminCalls _api;
    private readonly ApiPath _path;
    private readonly string _partitioner;
    private readonly PlacedKeys _keys;
    private readonly Stopwatch _sinceAnswer = Stopwatch.StartNew();
    private TopicLimits _topic;
    private BatchPacker<Place> _packer;
    private int _sticky;
    private long _requests;
    private Sequences? _sequences;

    /// <summary>The time of this request's records by the broker's clock; null before the first of them.</summary>
    private long? _timestamp;

    private BatchOutbox(AdminCalls api, ApiPath path, TopicLimits topic, string partitioner, PlacedKeys keys)
    {
        _api = api;
        _path = path;
        _topic = topic;
        _packer = new(topic);
        _sticky = Partitioner.Any(topic);
        _partitioner = partitioner;
        _keys = keys;
    }

    public int MaxRecordBytes => _topic.MaxRecordBytes;

    /// <param name="keys">Is told of the keys that the partitioner places.</param>
    public static async Task<BatchOutbox> OpenAsync(AdminCalls api, ApiPath path, string partitioner, PlacedKeys keys)
    {
        var opened = await api.SendAsync<ProducedBatches>(HttpMethod.Post, path);
        return new BatchOutbox(api, path, opened.Topic, partitioner, keys);
    }

    public bool HasRoomFor(in InputRecord record) =>
        _packer.Bytes == 0 || _packer.Bytes + (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0) <= RequestBytes;

    public void Add(in InputRecord record, Place place)
    {
        // Each request is later than the last, so that a reader who merges partitions by time sees the input's order.
        _timestamp ??= _topic.Timestamp + _sinceAnswer.ElapsedMilliseconds + 1;
        var partition = record.Partition ?? Partitioner.Of(_partitioner, record.Key, _topic, _sticky);
        if (record is { Partition: null, Key: { IsEmpty: false } key })
        {
            _keys.Add(key.Span, partition);
        }

        _packer.Add(place, partition, record.Timestamp ?? _timestamp.Value, record.Key, record.Value, record.Headers);
    }

    public async Task<(int Failed, List<(Place Place, string Error)> Reasons)> SendAsync()
    {
        await _keys.CheckAsync();
        // The broker remembers a producer id for a day, so the many inputs that fit into one request take none.
        if (++_requests == 2)
        {
            var opened = await _api.SendAsync<ProducedBatches>(HttpMethod.Post, _path.With("new_producer", true));
            _sequences = opened.ProducerId is { } id ? new Sequences(id) : null;
        }

        var batches = _packer.Take();
        List<ReadOnlyMemory<byte>> body = [];
        foreach (var batch in batches)
        {
            _sequences?.Stamp(batch.Partition, batch.Bytes);
            var partition = new byte[sizeof(int)];
            BinaryPrimitives.WriteInt32BigEndian(partition, batch.Partition);
            body.AddRange(partition, batch.Bytes);
        }

        var answer = await _api.PostBatchesAsync(_path, body);
        _sinceAnswer.Restart();
        (_topic, _packer, _sticky, _timestamp) = (answer.Topic, new(answer.Topic), Partitioner.Any(answer.Topic), null);
        var failed = batches.Zip(answer.Batches).Where(pair => pair.Second.Error is not null).ToList();
        return (
            failed.Sum(pair => pair.First.Places.Count),
            [
                .. failed
                    .DistinctBy(pair => pair.First.Partition)
                    .Select(pair => (pair.First.Places[pair.Second.Record ?? 0], pair.Second.Error!)),
            ]
        );
    }

    public void Dispose() => _packer.Dispose();
}
