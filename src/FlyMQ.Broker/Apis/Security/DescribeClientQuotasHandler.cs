using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Quotas;
using Component = FlyMQ.Protocol.Messages.Quotas.DescribeClientQuotasRequest.ComponentData;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>
/// Handles DescribeClientQuotas (KIP-546): lists the quotas of the entities that match a filter. An entity has one or more parts, such as a user and a client id.
/// A strict filter matches an entity only if it names all of the entity's parts.
/// </summary>
internal sealed class DescribeClientQuotasHandler(IMetadataQuorum metadata) : IApiHandler<DescribeClientQuotasRequest, DescribeClientQuotasResponse>
{
    private const sbyte Exactly = 0, TheDefault = 1, Any = 2;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.DescribeConfigs, AclResourceType.Cluster));

    public ValueTask<DescribeClientQuotasResponse> HandleAsync(DescribeClientQuotasRequest request, RequestContext context) => ValueTask.FromResult(
        !context.IsAllowed(AclOperation.DescribeConfigs, Resource.Cluster) ? new DescribeClientQuotasResponse { ErrorCode = ErrorCode.ClusterAuthorizationFailed }
        : Refusal(request.Components) is var (error, message) ? new DescribeClientQuotasResponse { ErrorCode = error, ErrorMessage = message }
        : new DescribeClientQuotasResponse { Entries = Matching(request) });

    private List<DescribeClientQuotasResponse.EntryData> Matching(DescribeClientQuotasRequest request)
    {
        foreach (var address in request.Components.Where(c => c is { EntityType: QuotaTypes.Ip, MatchType: Exactly }))
        {
            address.Match = QuotaRules.AddressOf(address.Match!);
        }

        return [.. metadata.Image.Quotas.Where(q => Matches(q.Key, request)).Select(q => Describe(q.Key, q.Value))];
    }

    private static (ErrorCode Error, string Message)? Refusal(List<Component> components)
    {
        var seen = new HashSet<string>();
        foreach (var component in components)
        {
            var type = component.EntityType;
            if (type.Length == 0)
            {
                return (ErrorCode.InvalidRequest, "Invalid empty entity type.");
            }

            if (type is not (QuotaTypes.User or QuotaTypes.ClientId or QuotaTypes.Ip))
            {
                return (ErrorCode.UnsupportedVersion, $"Unsupported entity type {type}");
            }

            if (!seen.Add(type))
            {
                return (ErrorCode.InvalidRequest, $"Entity type {type} cannot appear more than once in the filter.");
            }

            if (component.MatchType is < Exactly or > Any || (component.MatchType == Exactly) != component.Match is not null)
            {
                return (ErrorCode.InvalidRequest, $"Match type {component.MatchType} with the name '{component.Match}'; accepted: 0 with a name, 1 for the default, 2 for all.");
            }
        }

        return seen.Contains(QuotaTypes.Ip) && seen.Count > 1
            ? (ErrorCode.InvalidRequest, "Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.")
            : null;
    }

    private static bool Matches(QuotaEntity entity, DescribeClientQuotasRequest request)
    {
        var matched = 0;
        foreach (var (type, name) in entity.Parts())
        {
            matched += request.Components.Exists(c => c.EntityType == type && c.MatchType switch { Exactly => name.Length > 0 && c.Match == name, TheDefault => name.Length == 0, _ => true }) ? 1 : 0;
        }

        // As in Kafka, an empty strict filter matches nothing.
        return matched == request.Components.Count && (!request.Strict || matched == entity.Parts().Count());
    }

    private static DescribeClientQuotasResponse.EntryData Describe(QuotaEntity entity, IEnumerable<KeyValuePair<string, double>> quotas) => new()
    {
        Entity = [.. entity.Parts().Select(p => new DescribeClientQuotasResponse.EntityData { EntityType = p.Type, EntityName = p.Name.Length == 0 ? null : p.Name })],
        Values = [.. quotas.Select(q => new DescribeClientQuotasResponse.ValueData { Key = q.Key, Value = q.Value })],
    };
}
