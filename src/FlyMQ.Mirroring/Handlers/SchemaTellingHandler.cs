using System.Security.Cryptography;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Mirroring.Handlers;

/// <summary>
/// Answers a mirror's <see cref="SchemaQuestion"/> beside Metadata. It tells what the registry's port would show the same
/// user: the subjects that he may describe, and all that they refer to.
/// </summary>
internal sealed class SchemaTellingHandler(
    IApiHandler<MetadataRequest, MetadataResponse> inner,
    IMetadataQuorum metadata,
    TimeProvider time
) : IApiHandler<MetadataRequest, MetadataResponse>
{
    /// <summary>An answer has one schema more.</summary>
    private const int BytesOfSchemas = 1 << 20;

    private readonly SharedBarrier _barrier = new(metadata.ReadBarrierAsync, time);
    private volatile Tuple<SchemaImage, Guid>? _marked;

    public RequiredAccess RequiredAccess => inner.RequiredAccess;

    public ValueTask<MetadataResponse> HandleAsync(MetadataRequest request, RequestContext context) =>
        request.SchemaQuestion.Length == 0 ? inner.HandleAsync(request, context) : TellAsync(request, context);

    private static SchemaAnswer WithContent(
        SchemaAnswer answer,
        SchemaQuestion question,
        ClusterImage cluster,
        RequestContext context
    )
    {
        var image = cluster.Schemas;
        var seen = image
            .Subjects.Where(s => context.IsAllowedWithoutAudit(AclOperation.Describe, SubjectRights.ResourceOf(s.Key)))
            .ToDictionary();
        var hidden = image.Subjects.Count - seen.Count;
        seen[FollowedSubjects.Global] = new SubjectImage { Settings = image.Settings };
        foreach (var name in seen.Keys.Where(IsOfAsker).ToList())
        {
            seen.Remove(name);
        }

        var ids = AddTargets(image, seen);
        var (asked, bytes) = (new List<KeyValuePair<int, StoredSchema>>(), 0L);
        foreach (var id in question.Ids.Where(ids.Contains).TakeWhile(_ => bytes < BytesOfSchemas))
        {
            asked.Add(new(id, image.Schemas[id]));
            bytes += image.Schemas[id].Bytes;
        }

        return !question.WantsIndex
            ? answer with
            {
                Schemas = [.. asked],
            }
            : answer with
            {
                NextId = image.NextId,
                Hidden = hidden,
                Subjects = [.. seen],
                Retired = [.. image.Retired.Fingerprints.Keys.Where(id => !image.Schemas.ContainsKey(id))],
                Fingerprints = [.. ids.Select(id => KeyValuePair.Create(id, image.Schemas[id].Fingerprint))],
            };

        bool IsOfAsker(string subject) =>
            FollowedSubjects.MirrorOf(cluster, subject)?.SourceClusterId == question.Asker;
    }

    /// <summary>Adds the versions that some subjects refer to.</summary>
    /// <returns>The ids of all versions.</returns>
    private static HashSet<int> AddTargets(SchemaImage image, Dictionary<string, SubjectImage> subjects)
    {
        HashSet<int> ids = [.. subjects.Values.SelectMany(subject => subject.Versions.Values).Select(v => v.Id)];
        for (var waiting = new Queue<int>(ids); waiting.TryDequeue(out var id); )
        {
            foreach (var (_, target, _) in image.Schemas[id].References)
            {
                var (version, known) = (
                    image.VersionOrNull(target)!,
                    subjects.GetValueOrDefault(target.Subject) ?? new()
                );
                subjects[target.Subject] = known with { Versions = known.Versions.SetItem(version.Number, version) };
                if (ids.Add(version.Id))
                {
                    waiting.Enqueue(version.Id);
                }
            }
        }

        return ids;
    }

    private async ValueTask<MetadataResponse> TellAsync(MetadataRequest request, RequestContext context)
    {
        SchemaQuestion question;
        try
        {
            question = SchemaQuestion.Of(request.SchemaQuestion);
        }
        catch (MetadataFormatException)
        {
            return new MetadataResponse { ErrorCode = ErrorCode.InvalidRequest };
        }

        // A record here may name an id that another node has just given. The rest is no work for a thread of sockets.
        var isCurrent = await _barrier.PassAsync().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var response = await inner.HandleAsync(request, context).ConfigureAwait(false);
        var image = metadata.Image;
        var answer = new SchemaAnswer(MarkOf(image.Schemas), isCurrent);
        response.SchemaAnswer = (
            question is { WantsIndex: false, Ids.IsEmpty: true }
                ? answer
                : WithContent(answer, question, image, context)
        ).ToBytes();
        return response;
    }

    private Guid MarkOf(SchemaImage image)
    {
        if (_marked is not { } marked || !ReferenceEquals(marked.Item1, image))
        {
            var writer = new MetadataWriter();
            writer.Int(image.NextId);
            writer.List(image.Subjects, static (w, subject) => w.Int(subject.Value.Revision));
            _marked = marked = Tuple.Create(image, new Guid(SHA256.HashData(writer.Written.Span).AsSpan(0, 16)));
        }

        return marked.Item2;
    }
}
