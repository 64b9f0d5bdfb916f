using System.Collections.Immutable;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;

namespace FlyMQ.Mirroring.Schemas;

/// <summary>Reads the registry of a FlyMQ at its Kafka port. Schemas come as they are stored, so none is parsed.</summary>
/// <param name="sourceId">The id that the source's cluster must have.</param>
/// <param name="ownId">That of this cluster.</param>
/// <param name="maxBytes">The most that all schemas may take here.</param>
internal sealed class BrokerSchemas(ClusterClient brokers, string sourceId, string ownId, long maxBytes) : ISchemaSource
{
    private const int IdsOfQuestion = 2000;

    private IReadOnlyDictionary<int, StoredSchema> _known = ImmutableDictionary<int, StoredSchema>.Empty;

    // No id is given without a quorum. So records go on while the source has none.
    public async Task<string?> MarkAsync(CancellationToken cancellation) =>
        (await AskAsync(wantsIndex: false, [], cancellation))?.Mark.ToString();

    public async Task<SchemaListing?> ReadAsync(SchemaImage here, CancellationToken cancellation)
    {
        if (await AskAsync(wantsIndex: true, [], cancellation) is not { } index)
        {
            return null;
        }

        if (!index.IsCurrent)
        {
            throw new IOException("The source's brokers reach no leader of their quorum, so their schemas may be old.");
        }

        var (schemas, missing) = (new Dictionary<int, StoredSchema>(), new Dictionary<int, Guid>());
        foreach (var (id, fingerprint) in index.Fingerprints)
        {
            StoredSchema?[] copies = [here.Schemas.GetValueOrDefault(id), _known.GetValueOrDefault(id)];
            if (Array.Find(copies, copy => copy?.Fingerprint == fingerprint) is { } known)
            {
                schemas[id] = known;
            }
            else
            {
                missing[id] = fingerprint;
            }
        }

        _known = schemas;
        await FetchAsync(missing, schemas, cancellation);
        var subjects = index.Subjects.DistinctBy(subject => subject.Key).ToDictionary();
        return subjects.All(subject => IsSound(subject.Key, subject.Value, schemas))
            ? new(index.Mark.ToString(), index.NextId, subjects, schemas, index.Retired.ToHashSet())
            {
                Hidden = index.Hidden,
            }
            : throw Malformed(cause: null);
    }

    /// <summary>Asks the broker that has told the schemas.</summary>
    public async Task<MetadataResponse> AskAsync(MetadataRequest request, CancellationToken cancellation) =>
        await brokers
            .MetadataAsync(request, elsewhere: false, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

    public void Dispose() => brokers.Dispose();

    private static IOException Malformed(Exception? cause) => new("The source's schemas are malformed.", cause);

    private static bool IsSound(string name, SubjectImage subject, Dictionary<int, StoredSchema> schemas) =>
        (name == FollowedSubjects.Global ? subject.Versions.IsEmpty : SubjectNames.IsValid(name))
        && subject.Versions.Values.All(v => v is { Number: > 0, Id: >= 0 } && schemas.ContainsKey(v.Id));

    private static void RequireReadable(int id, StoredSchema schema)
    {
        if (!SchemaFormats.All.Contains((SchemaFormat)schema.Format) || (uint)schema.TextBytes > SchemaLimits.MaxBytes)
        {
            throw new RefusedException(Refusal.Request, $"The source's schema {id} needs a later release of FlyMQ.");
        }

        try
        {
            StoredTexts.BytesOf(schema);
        }
        catch (Exception error) when (error is InvalidDataException or EndOfStreamException)
        {
            throw Malformed(error);
        }
    }

    private async Task FetchAsync(
        Dictionary<int, Guid> missing,
        Dictionary<int, StoredSchema> schemas,
        CancellationToken cancellation
    )
    {
        for (var bytes = schemas.Values.Sum(schema => schema.Bytes); missing.Count > 0; )
        {
            var answer = await AskAsync(wantsIndex: false, [.. missing.Keys.Take(IdsOfQuestion)], cancellation);
            var before = missing.Count;
            foreach (var (id, schema) in answer?.Schemas ?? [])
            {
                if (missing.GetValueOrDefault(id) == schema.Fingerprint && missing.Remove(id))
                {
                    RequireReadable(id, schema);
                    SchemaSources.RequireRoom(bytes += schema.Bytes, maxBytes);
                    schemas[id] = schema;
                }
            }

            if (missing.Count == before)
            {
                throw new IOException("The source's schemas have changed while they were read.");
            }
        }
    }

    /// <summary>A broker may be cut off, or not be upgraded yet. Then another is asked.</summary>
    private async Task<SchemaAnswer?> AskAsync(bool wantsIndex, ImmutableArray<int> ids, CancellationToken cancellation)
    {
        var request = new MetadataRequest
        {
            Topics = [],
            AllowAutoTopicCreation = false,
            SchemaQuestion = new SchemaQuestion(ownId, wantsIndex, ids).ToBytes(),
        };
        var first = await AskAsync(request, elsewhere: false, cancellation);
        return first is { IsCurrent: true } ? first : await AskAsync(request, elsewhere: true, cancellation) ?? first;
    }

    private async Task<SchemaAnswer?> AskAsync(MetadataRequest request, bool elsewhere, CancellationToken cancellation)
    {
        // The answer may arrive on a thread that polls sockets.
        var answer = await brokers
            .MetadataAsync(request, elsewhere, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            return answer.ClusterId != sourceId
                    ? throw new RefusedException(
                        Refusal.Request,
                        $"The address belongs to another cluster than {sourceId}, which the mirror was made for."
                    )
                : answer.SchemaAnswer.Length == 0 ? null
                : SchemaAnswer.Of(answer.SchemaAnswer);
        }
        catch (Exception error) when (error is MetadataFormatException or ArgumentException)
        {
            throw Malformed(error);
        }
    }
}
