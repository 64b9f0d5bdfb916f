using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Records;

/// <summary>Sends records as JSON, to a broker of a release that takes no batches.</summary>
internal sealed class JsonOutbox(AdminCalls api, ApiPath path) : IOutbox
{
    private readonly JsonRecords _records = new();

    /// <summary>The size of a request to that route.</summary>
    public int MaxRecordBytes => 16 << 20;

    public bool HasRoomFor(in InputRecord record) => _records.HasRoomFor(record);

    public void Add(in InputRecord record, Place place) => _records.Add(record, place);

    public async Task<(int Failed, List<(Place Place, string Error)> Reasons)> SendAsync()
    {
        var sent = _records.Take();
        var body = new ProduceRecords(sent.ConvertAll(pair => pair.Record));
        var result = await api.SendAsync<ProduceResult>(HttpMethod.Post, path, Json.Of(body));
        var failed = result
            .Records.Zip(sent)
            .Where(pair => pair.First.Error is not null)
            .DistinctBy(pair => pair.First.Partition);
        return (result.Failed, [.. failed.Select(pair => (pair.Second.Place, pair.First.Error!))]);
    }

    public void Dispose() => _records.Take();
}
