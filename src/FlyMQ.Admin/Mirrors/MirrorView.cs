using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Mirroring.Schemas;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Admin.Mirrors;

/// <summary>
/// Takes out of a mirror's answers what their caller may not describe. States and sums stay, and a hidden finding leaves
/// its reason. A finding without a topic or a group may name anything, unless its reason is known here.
/// </summary>
internal sealed class MirrorView(AdminCall call)
{
    private bool? _seesAll;

    // A name that a rule keeps from the caller is kept from him as the rule spells it, too.
    private bool SeesAll =>
        _seesAll ??=
            SeesTopic(AclRule.Wildcard)
            && SeesGroup(AclRule.Wildcard)
            && call.Image.Acls.All(rule =>
                rule.ResourceType switch
                {
                    AclResourceType.Topic => SeesTopic(rule.ResourceName),
                    AclResourceType.Group => SeesGroup(rule.ResourceName),
                    _ => true,
                }
            );

    public bool SeesTopic(string topic) => call.May(AclOperation.Describe, Resource.Topic(topic));

    public MirrorStatus Of(MirrorStatus status) =>
        status with
        {
            Topics =
            [
                .. from topic in status.Topics
                where SeesTopic(topic.Name)
                select topic with
                {
                    Partitions =
                    [
                        .. topic.Partitions.Select(p => p.Error is null ? p : p with { Error = Cut(p.Error) }),
                    ],
                },
            ],
            Finished = [.. status.Finished.Where(SeesTopic)],
            Groups = [.. status.Groups.Where(SeesGroup)],
            Problems = Of(status.Problems),
            Notes = Of(status.Notes),
        };

    public MirrorPlan Of(MirrorPlan plan) =>
        plan with
        {
            Topics = [.. plan.Topics.Where(topic => SeesTopic(topic.Name))],
            Groups = [.. plan.Groups.Where(SeesGroup)],
            Users = call.May(AclOperation.Describe, Resource.Cluster) ? plan.Users : [],
            Problems = Of(plan.Problems),
            Notes = Of(plan.Notes),
        };

    public MirrorPromotion Of(MirrorPromotion promotion) =>
        promotion with
        {
            Topics = [.. promotion.Topics.Where(SeesTopic)],
            WaitingFor = Of(promotion.WaitingFor),
            Warnings = Of(promotion.Warnings),
        };

    public List<MirrorFinding> Of(IEnumerable<MirrorFinding> findings)
    {
        var seen = findings.ToLookup(Sees);
        return
        [
            .. seen[true].Select(finding => finding with { Summary = Cut(finding.Summary) }),
            .. seen[false]
                .CountBy(finding => finding.Reason)
                .Select(hidden => new MirrorFinding(
                    hidden.Key,
                    $"{hidden.Value} finding(s) of the kind {hidden.Key} may name what you may not describe."
                )),
        ];
    }

    public string TextOf(MirrorFinding finding) => Of([finding])[0].Summary;

    private bool SeesGroup(string group) => call.May(AclOperation.Describe, Resource.Group(group));

    private bool Sees(MirrorFinding finding) =>
        finding is { Topic: null, Group: null }
            ? SeesAllOf(finding.Reason)
            : (finding.Topic is null || SeesTopic(finding.Topic))
                && (finding.Group is null || SeesGroup(finding.Group));

    private bool SeesAllOf(string reason) =>
        reason switch
        {
            "quota_differs" or "quota_left_out" => call.May(AclOperation.DescribeConfigs, Resource.Cluster),
            // It also names what a rule covers.
            "acls_narrowed" => SeesAll && call.May(AclOperation.Describe, Resource.Cluster),
            _ when reason.Split('_')[0] is "acls" or "user" => call.May(AclOperation.Describe, Resource.Cluster),
            "config_without_effect"
            or "disk_too_small"
            or "failing_back"
            or "no_topics"
            or "offsets_may_be_old"
            or "old_source"
            or "pattern_unlikely"
            or "paused"
            or "round_failed"
            or "savepoint_moved"
            or "schemas"
            or SourceHistory.WentBack
            or SchemaRules.Hidden
            or "visibility" => true,
            _ => SeesAll,
        };

    /// <summary>Leaves out which subject keeps a partition waiting.</summary>
    private string Cut(string text) =>
        text.IndexOf(SchemaFollower.RecordsWait, StringComparison.Ordinal) is >= 0 and var at && !SeesAll
            ? text[..(at + SchemaFollower.RecordsWait.Length)]
            : text;
}
