using System.Collections.Immutable;
using FlyMQ.Base.Files;
using FlyMQ.Base.Text;
using FlyMQ.Hosting.Options;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;

namespace FlyMQ.Hosting.Running;

/// <summary>The steps of a start that only a node of a cluster takes.</summary>
internal static class ClusterStart
{
    /// <summary>The quorum's options, with the other nodes and the TLS between them.</summary>
    /// <exception cref="StartException">There is no usable secret.</exception>
    public static RaftOptions QuorumOf(RaftOptions alone, ClusterOptions cluster, IFiles files) =>
        alone with
        {
            Voters = cluster.Nodes.ToImmutableDictionary(node => node.Id, node => node.Address),
            Address = cluster.Self?.Address,
            Tls = ClusterSecret.ToTls(SecretOf(cluster, files)),
        };

    /// <summary>
    /// The node with the lowest id makes the cluster's id and the first password. All three are there then.
    /// </summary>
    public static int FounderOf(ClusterOptions cluster) => cluster.Nodes.Min(node => node.Id);

    /// <summary>Completes when the image has a cluster id.</summary>
    public static async Task FoundedAsync(IMetadataQuorum metadata, CancellationToken cancellation)
    {
        var founded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var subscription = metadata.Subscribe(change =>
        {
            if (change.After.ClusterId != Guid.Empty)
            {
                founded.TrySetResult();
            }
        });
        await founded.Task.WaitAsync(cancellation);
    }

    /// <exception cref="StartException">There is no usable secret.</exception>
    public static string SecretOf(ClusterOptions cluster, IFiles files)
    {
        var source = cluster.Secret is null
            ? $"{ClusterKeys.SecretFile.Name} {cluster.SecretFile}"
            : ClusterKeys.Secret.Name;
        try
        {
            var secret = cluster.Secret
                ?? (cluster.SecretFile is { } path ? WrittenText.Decode(AtomicFile.Read(files, path)) : "");
            secret = secret.Trim();
            return secret.Length >= ClusterSecret.MinLength
                ? secret
                : throw new StartException(
                    $"The secret in {source} has fewer than {ClusterSecret.MinLength} characters; {ClusterKeys.HowToMakeSecret}."
                );
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new StartException($"The {source} cannot be read: {error.Message}", error);
        }
    }
}
