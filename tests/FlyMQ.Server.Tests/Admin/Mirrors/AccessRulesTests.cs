using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Security;
using FlyMQ.Security.Acls;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

public sealed class AccessRulesTests
{
    private static readonly AclRule Read = new(
        AclResourceType.Topic,
        "orders",
        AclPatternType.Prefixed,
        "User:anna",
        "*",
        AclOperation.Read,
        AclPermission.Allow
    );

    [Fact]
    public void Rules_are_copied_as_they_are_but_for_those_about_the_cluster()
    {
        var ofCluster = new AclRule(
            AclResourceType.Cluster,
            "kafka-cluster",
            AclPatternType.Literal,
            "User:*",
            "*",
            AclOperation.All,
            AclPermission.Deny
        );
        var (ofGroup, findings) = (Read with { ResourceType = AclResourceType.Group }, new Findings());

        var copied = AccessRules.Acls(
            [Read, ofGroup, ofCluster, ofCluster with { Permission = AclPermission.Allow }],
            findings
        );

        Assert.Equal([Read, ofGroup], copied!.Order());
        Assert.Equal("acls_left_out", Assert.Single(findings.Notes).Reason);
    }

    [Fact]
    public void A_rule_that_matches_nobody_is_copied_with_a_note()
    {
        var (ofGroup, findings) = (
            Read with
            {
                Principal = "Group:team",
                Permission = AclPermission.Deny,
            },
            new Findings()
        );

        Assert.Equal([ofGroup, Read], AccessRules.Acls([Read, ofGroup], findings)!.Order());
        Assert.Equal("acls_unmatched", Assert.Single(findings.Notes).Reason);
    }

    [Fact]
    public void No_rule_is_copied_without_one_that_denies()
    {
        var findings = new Findings();

        Assert.Null(
            AccessRules.Acls([Read, Read with { Host = "10.0.0.0/99", Permission = AclPermission.Deny }], findings)
        );
        Assert.Equal("acls_refused", Assert.Single(findings.Problems).Reason);
    }

    [Fact]
    public void Mirrored_topics_get_the_sources_rights_and_no_other_topic_gets_more()
    {
        string[] names = ["a", "ab", "abc", "abd", "b", "ba", "c"];
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            List<AclRule> source =
            [
                // It comes before anna's rules with the same pattern.
                .. random.GetItems([Read with { Principal = "User:abe", ResourceName = "a" }], random.Next(2)),
                .. Enumerable
                    .Range(0, random.Next(6))
                    .Select(_ =>
                        Read with
                        {
                            ResourceName = random.GetItems([.. names, "*"], 1)[0],
                            Pattern = random.Next(2) == 0 ? AclPatternType.Literal : AclPatternType.Prefixed,
                            Permission = random.Next(3) == 0 ? AclPermission.Deny : AclPermission.Allow,
                        }
                    ),
            ];
            var kinds = names.ToLookup(_ => random.GetItems(["mirrored", "own", "future"], 1)[0]);

            var site = new MirroredImage();
            kinds["mirrored"].ToList().ForEach(topic => site.WithMirrored(topic));
            kinds["own"].ToList().ForEach(topic => site.WithOwn(topic));

            string[] first = [.. kinds["mirrored"].Take(1)];
            var (there, reduced, before, kept, after) = (
                AclIndex.Compile([.. source]),
                Follow(isPromotion: false, maxBytes: 0, first),
                Follow(isPromotion: false),
                Follow(isPromotion: false, maxBytes: 0),
                Follow(isPromotion: true)
            );

            Assert.All(names, topic =>
            {
                var isNamed = kinds["mirrored"].Contains(topic) && there.HasRuleFor(AclResourceType.Topic, topic);
                Assert.True(isNamed == reduced.HasRuleFor(AclResourceType.Topic, topic), $"seed {seed}");
                Assert.True(MayRead(there, topic) || !MayRead(reduced, topic), $"seed {seed}");
            });
            Assert.True(first.All(topic => MayRead(there, topic) == MayRead(reduced, topic)), $"seed {seed}");
            Assert.All([before, kept, after], here =>
            {
                Assert.True(
                    kinds["mirrored"].All(topic => MayRead(there, topic) == MayRead(here, topic)),
                    $"seed {seed}"
                );
                Assert.True(kinds["own"].All(topic => !here.HasRuleFor(AclResourceType.Topic, topic)), $"seed {seed}");
            });
            Assert.True(kinds["future"].All(topic => !before.HasRuleFor(AclResourceType.Topic, topic)), $"seed {seed}");
            Assert.True(kinds["future"].All(topic => MayRead(there, topic) || !MayRead(after, topic)), $"seed {seed}");
            Assert.True(
                kinds["own"].Any() || names.All(topic => MayRead(there, topic) == MayRead(after, topic)),
                $"seed {seed}"
            );

            AclIndex Follow(bool isPromotion, long maxBytes = long.MaxValue, string[]? promoting = null)
            {
                var scope = new RuleScope(site.Image, site.Mirror, new(site.Image, site.Mirror, [], [], []));
                var (added, removed) = scope.ChangesTo(
                    scope.Wanted(source, isPromotion ? _ => true : scope.HoldsNow, new(), maxBytes, promoting)!
                );
                site.Apply(
                    new CopyMirroredAcls(Guid.NewGuid(), site.Mirror.Id, [.. added], [.. removed], AclLimits.Bytes)
                );
                return AclIndex.Compile(site.Image.Acls);
            }
        }

        static bool MayRead(AclIndex rules, string topic) =>
            rules
                .Allowed(Principal.Parse("User:anna"), System.Net.IPAddress.Loopback, AclResourceType.Topic, topic)
                .Contains(AclOperation.Read);
    }

    [Fact]
    public void A_snapshot_has_what_mirrors_remember_and_have_left()
    {
        var (here, entity) = (new MirroredImage(), new QuotaEntity("anna", null, null));
        var (id, anna) = (here.Mirror.Id, new UserImage("anna", [new(ScramMechanism.Sha256, 4096, [1], [2], [3])]));
        var settings = here.Mirror.Settings with { CopiesUsers = true, CopiesQuotas = true };
        Apply(new UpdateMirror(Guid.NewGuid(), id, 0, settings));
        Apply(new CopyMirroredUsers(Guid.NewGuid(), id, [anna]));
        Apply(new CopyMirroredQuotas(Guid.NewGuid(), id, [new(entity, [("producer_byte_rate", 5)])]));
        Apply(new CopyMirroredAcls(Guid.NewGuid(), id, [], [], 0) { Source = new(0, [Read], []) });
        var access = Reopened().Mirrors["old"].Access;
        Assert.Equal(
            (Read, "anna", 5),
            (access.Rules.Single(), access.Users.Single(), access.Quotas[entity].Single().Value)
        );

        Apply(
            new PromoteMirroredTopics(Guid.NewGuid(), id, [], IsWhole: true)
            {
                Rules = new(Guid.Empty, id, [Read], [], AclLimits.Bytes),
            }
        );
        Apply(new DeleteMirror(Guid.NewGuid(), id));

        Assert.Equal([new(Read, "source")], Reopened().LeftAcls.ToList());
        Assert.Equal(("source", here.Image.ConfigBytes), (Reopened().Users["anna"].CopiedFrom, Reopened().ConfigBytes));

        void Apply(MetadataCommand command) =>
            Assert.True(here.Apply(CommandCodec.Decode(CommandCodec.Encode(command))).IsOk);

        ClusterImage Reopened() => ImageCodec.Decode(ImageCodec.Encode(here.Image).Span);
    }

    [Fact]
    public void A_mirror_removes_only_the_rules_that_it_has_created()
    {
        var (here, other) = (new MirroredImage(), Read with { Principal = "User:ben" });
        here.Apply(new CreateAcls(Guid.NewGuid(), [Read]));

        Assert.False(
            here.Apply(new CopyMirroredAcls(Guid.NewGuid(), here.Mirror.Id, [Read, other], [], Read.Bytes)).IsOk
        );
        Assert.Equal((0, 1), (here.Mirror.Acls.Count, here.Image.Acls.Count));
        here.Apply(new CopyMirroredAcls(Guid.NewGuid(), here.Mirror.Id, [Read, other], [], AclLimits.Bytes));
        Assert.Equal([other], ImageCodec.Decode(ImageCodec.Encode(here.Image).Span).Mirrors["old"].Acls);
        here.Apply(new CopyMirroredAcls(Guid.NewGuid(), here.Mirror.Id, [], [Read, other], AclLimits.Bytes));
        Assert.Equal([Read], here.Image.Acls);
    }
}
