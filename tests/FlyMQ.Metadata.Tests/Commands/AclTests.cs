using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Tests.Commands;

public class AclTests
{
    private readonly Some _some = new();

    [Fact]
    public void A_rule_exists_once_however_often_it_is_created_until_it_is_deleted()
    {
        var image = Some.Apply(ClusterImage.Empty, new CreateAcls(_some.Id(), [Rule("a"), Rule("b"), Rule("a")]));
        Assert.Equal([Rule("a"), Rule("b")], image.Acls);
        Assert.Equal(image.Acls.Sum(a => a.Bytes), image.AclBytes);

        Assert.Same(image.Acls, Some.Apply(image, new CreateAcls(_some.Id(), [Rule("b")])).Acls);

        image = Some.Apply(image, new DeleteAcls(_some.Id(), [Rule("a"), Rule("c")]));
        Assert.Equal([Rule("b")], image.Acls);
        Assert.Equal(Rule("b").Bytes, image.AclBytes);
    }

    [Fact]
    public void Rules_beyond_the_bound_are_refused_all_together()
    {
        var image = Some.Apply(ClusterImage.Empty, new CreateAcls(_some.Id(), [Rule("a")]));
        var (after, result) = MetadataStateMachine.Apply(image, new CreateAcls(_some.Id(), [Rule("b"), Rule("c")], MaxBytes: 2 * Rule("a").Bytes));
        Assert.Equal(ErrorCode.PolicyViolation, result.Error);
        Assert.Same(image.Acls, after.Acls);
        Assert.Equal(image.AclBytes, after.AclBytes);
    }

    [Fact]
    public void Rules_survive_in_a_snapshot()
    {
        var image = Some.Apply(ClusterImage.Empty, new CreateAcls(_some.Id(), [Rule("a"), Rule("b")]));
        var read = ImageCodec.Decode(ImageCodec.Encode(image).Span);
        Assert.Equal(image.Acls, read.Acls);
        Assert.Equal(image.AclBytes, read.AclBytes);
    }

    private static AclRule Rule(string topic) => new(AclResourceType.Topic, topic, AclPatternType.Literal, "User:alice", "*", AclOperation.Read, AclPermission.Allow);
}
