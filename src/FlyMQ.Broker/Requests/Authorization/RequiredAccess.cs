using FlyMQ.Metadata.Acls;
using FlyMQ.Security.Acls;

namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>
/// The operations and resources that an API asks for. Every handler has to declare them, and can ask for nothing else. The table test has a row for each of them.
/// </summary>
public sealed class RequiredAccess
{
    private readonly OperationSet[] _operations = new OperationSet[(int)AclResourceType.User + 1];

    private RequiredAccess(params ReadOnlySpan<(AclOperation Operation, AclResourceType Resource)> needs)
    {
        foreach (var (operation, resource) in needs)
        {
            _operations[(int)resource] |= OperationSet.Of(operation);
        }
    }

    /// <summary>Everybody may use the API.</summary>
    /// <param name="because">The reason, for readers of the handler.</param>
    public static RequiredAccess Nothing(string because)
    {
        ArgumentException.ThrowIfNullOrEmpty(because);
        return new RequiredAccess();
    }

    public static RequiredAccess Of(params ReadOnlySpan<(AclOperation Operation, AclResourceType Resource)> needs) => new(needs);

    internal bool Include(AclOperation operation, AclResourceType resource) => _operations[(int)resource].Contains(operation);
}
