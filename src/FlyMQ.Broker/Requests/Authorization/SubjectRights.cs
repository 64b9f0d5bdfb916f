using FlyMQ.Metadata.Schemas;
using FlyMQ.Security.Acls;

namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>Whose rights a subject of the schema registry takes.</summary>
public static class SubjectRights
{
    /// <summary>Kafka's rules know no subjects. <c>T-key</c> and <c>T-value</c> are topic <c>T</c>, and others a name that no topic can have.</summary>
    public static Resource ResourceOf(string subject) =>
        Resource.Topic(FollowedSubjects.TopicOf(subject) ?? AclIndex.SubjectPrefix + subject);
}
