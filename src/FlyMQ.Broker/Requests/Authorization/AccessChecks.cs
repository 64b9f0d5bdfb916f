using FlyMQ.Metadata.Acls;

namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>
/// The questions that handlers ask about their client. Not for use after the next request of the connection has started, nor by several threads: not within a group's shard.
/// </summary>
public static class AccessChecks
{
    extension(RequestContext context)
    {
        /// <summary>
        /// Asks whether the client may do something to a resource that it names, and tells the audit trail. The answer also has all operations that it may do.
        /// </summary>
        public Access IsAllowed(AclOperation operation, in Resource resource) => context.AccessControl.Ask(context, context.Declared(operation, resource.Type), resource, isListed: false);

        /// <summary>The same about a resource that the client did not name. A list leaves out what it may not see, and the audit trail is not told.</summary>
        public Access IsAllowedWithoutAudit(AclOperation operation, in Resource resource) => context.AccessControl.Ask(context, context.Declared(operation, resource.Type), resource, isListed: true);

        /// <summary>Whether the client may do something to any resource of a type, even if none exists yet.</summary>
        public bool IsAllowedOnAny(AclOperation operation, AclResourceType type) => context.AccessControl.AskForAny(context, context.Declared(operation, type), type);

        /// <summary>The operations that the client may do to the cluster, if it wants to know them; none if it may not describe the cluster.</summary>
        public int ClusterOperationsIf(bool asked) =>
            !asked ? Access.NotAsked
            : context.IsAllowed(AclOperation.Describe, Resource.Cluster) is { IsGranted: true } access ? access.Operations
            : 0;

        private AclOperation Declared(AclOperation operation, AclResourceType type) => context.RequiredAccess is null || context.RequiredAccess.Include(operation, type)
            ? operation
            : throw new InvalidOperationException($"{context.ApiName} asks for {operation} on {type}, which its handler does not declare.");
    }
}
