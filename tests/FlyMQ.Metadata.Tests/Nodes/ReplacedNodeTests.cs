using System.Net;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Metadata.Tests.Nodes;

/// <summary>Node 3 has moved from the machine "old" to "new", and the old one boots with everybody else.</summary>
public sealed class ReplacedNodeTests
{
    private readonly Guid _oldFolder = Guid.NewGuid(),
        _newFolder = Guid.NewGuid();
    private readonly ImageEdit _edit = new(ClusterImage.Empty);

    public ReplacedNodeTests()
    {
        Assert.True(Register(_oldFolder, "old:1").IsOk);
        Assert.True(Register(_newFolder, "new:1").IsOk);
    }

    [Fact]
    public void The_old_folder_cannot_register()
    {
        Assert.Equal(ErrorCode.InvalidRegistration, Register(_oldFolder, "old:1").Error);
        Assert.Equal((_newFolder, "new:1"), (_edit.Image.Brokers[3].DirectoryId, _edit.Image.Brokers[3].Address));
    }

    [Fact]
    public void A_node_that_has_let_the_old_folder_in_drops_it_once_it_has_caught_up()
    {
        var image = ClusterImage.Empty;
        var voters = new Dictionary<int, EndPoint> { [1] = new DnsEndPoint("a", 1), [3] = new DnsEndPoint("old", 1) };
        var directory = new NodeDirectory(1, voters, TimeProvider.System) { Address = "a:1", Image = () => image };
        var hello = NodeHello.Of(3, voters) with { Address = "old:1", DirectoryId = _oldFolder };
        Assert.True(directory.TryAdmit(hello, out var old) && directory.Hear(old));

        image = _edit.Image;

        Assert.False(directory.Hear(old));
        Assert.Equal("new:1", directory.AddressOf(3));
        directory.Release(old);
        Assert.True(directory.TryAdmit(hello with { Address = "new:1", DirectoryId = _newFolder }, out var current));
        Assert.True(directory.Hear(current));
    }

    private CommandResult Register(Guid folder, string address) =>
        new RegisterBroker(Guid.NewGuid(), 3, Guid.NewGuid(), [], null, StartFenced: true)
        {
            DirectoryId = folder,
            Address = address,
        }.Apply(_edit);
}
