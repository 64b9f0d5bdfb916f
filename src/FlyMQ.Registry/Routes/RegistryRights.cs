using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Security.Audit;

namespace FlyMQ.Registry.Routes;

/// <summary>What the client of one request may do, by the broker's access rules. A right that is demanded goes into the audit trail.</summary>
/// <param name="endpoint">Method and pattern of the route.</param>
public sealed class RegistryRights(AdminClient client, string endpoint)
{
    public AuditOrigin Origin => client.Caller.Origin(client.Caller.ClientId) with { Api = endpoint };

    /// <summary>For lists. The trail is not told.</summary>
    public bool Sees(string subject) =>
        client.IsAllowed(AclOperation.Describe, SubjectNames.ResourceOf(subject), endpoint: null);

    /// <summary>Whether <see cref="RequireId"/> would pass. The trail is not told.</summary>
    public bool SeesId(SchemaImage image, int id) => SeenSubjectOver(image, image.UsesOf(id)) is not null;

    /// <exception cref="RegistryError">The client lacks the right.</exception>
    public void Require(AclOperation operation, string subject) => Require(operation, SubjectNames.ResourceOf(subject));

    /// <inheritdoc cref="Require(AclOperation, string)"/>
    public void RequireAlterOnCluster() => Require(AclOperation.Alter, Resource.Cluster);

    /// <summary>Demands that the client sees a subject that has the schema, or one whose schema refers to it.</summary>
    /// <inheritdoc cref="Require(AclOperation, string)"/>
    public void RequireId(SchemaImage image, int id)
    {
        var subject = SeenSubjectOver(image, image.UsesOf(id)) ?? image.UsesOf(id).First().Subject;
        if (!client.IsAllowed(AclOperation.Describe, SubjectNames.ResourceOf(subject), endpoint))
        {
            // The subject's name is none of this client's business.
            throw Refusal("Describe on a subject that has this schema");
        }
    }

    /// <summary>Demands that the client sees the subject, or one whose schema refers to this version of it.</summary>
    /// <inheritdoc cref="Require(AclOperation, string)"/>
    public void RequireVersion(SchemaImage image, SubjectVersion version) =>
        Require(AclOperation.Describe, SeenSubjectOver(image, [version]) ?? version.Subject);

    private string? SeenSubjectOver(SchemaImage image, IEnumerable<SubjectVersion> versions)
    {
        var (waiting, visited) = (new Queue<IEnumerable<SubjectVersion>>([versions]), new SortedSet<int>());
        while (waiting.TryDequeue(out var uses))
        {
            foreach (var use in uses)
            {
                if (Sees(use.Subject))
                {
                    return use.Subject;
                }

                foreach (var referrer in image.ReferrersOf(use).Where(visited.Add))
                {
                    waiting.Enqueue(image.UsesOf(referrer));
                }
            }
        }

        return null;
    }

    private void Require(AclOperation operation, Resource resource)
    {
        if (!client.IsAllowed(operation, resource, endpoint))
        {
            throw Refusal($"{operation} on {resource}");
        }
    }

    private RegistryError Refusal(string right) =>
        new(RegistryError.Forbidden, $"{client.Caller.Principal} lacks the right {right}.");
}
