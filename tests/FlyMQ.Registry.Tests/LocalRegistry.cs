using FlyMQ.Broker.Limits;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Security.Audit;

namespace FlyMQ.Registry.Tests;

/// <summary>The registry's classes on metadata in memory, without a broker.</summary>
internal sealed class LocalRegistry
{
    public LocalRegistry()
    {
        var levels = ClusterFeatures.Levels.SetItem(MetadataVersions.Feature, MetadataVersions.Latest);
        Commit(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), levels));
        Services = new(
            new RegistryParts
            {
                Metadata = Metadata,
                Audit = NoAuditTrail.Instance,
                Guard = MemoryGuard.None,
                Time = TimeProvider.System,
                MaxBytes = SchemaImage.PlentyBytes,
                MaxConnections = 1,
                AdmitsAnonymous = true,
                IsLoopback = true,
                Host = "localhost",
            }
        );
    }

    public InMemoryMetadataQuorum Metadata { get; } = new();

    public RegistryServices Services { get; }

    public SchemaImage Image => Metadata.Image.Schemas;

    /// <param name="text">With <c>'</c> for <c>"</c>.</param>
    public Candidate CandidateOf(SchemaFormat format, string text) =>
        Candidate.Of(Image, new(format, text.Replace('\'', '"')), [], normalize: false, isImport: false);

    /// <returns>The schema's id.</returns>
    public int Register(string subject, SchemaFormat format, string text) =>
        (int)
            Commit(
                new RegisterSchema(
                    Guid.NewGuid(),
                    SchemaBasis.Of(Image, subject, SchemaImage.PlentyBytes),
                    Image.SubjectOf(subject).Versions.Count + 1,
                    CandidateOf(format, text).Schema,
                    ImportedId: null
                )
            ).Value;

    private CommandResult Commit(MetadataCommand command)
    {
        var result = Metadata.ProposeAsync(command).AsTask().GetAwaiter().GetResult();
        Assert.True(result.IsOk, result.Message);
        return result;
    }
}
