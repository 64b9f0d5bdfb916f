using FlyMQ.Broker;
using FlyMQ.Registry;

namespace FlyMQ.Mirroring.Control;

/// <summary>This cluster, as the control of mirrors works with it from one node.</summary>
/// <param name="Registry">It is used also on a node that serves no schemas.</param>
public sealed record MirrorCluster(MirrorsFeature Mirrors, IMirrorNodes Nodes, Lazy<RegistryServices> Registry)
{
    public BrokerCore Core => Mirrors.Core;

    public NodeContext Node => Core.Node;

    /// <summary>Has the feature run the controller's rounds, and tell other mirrors the rules that wait here.</summary>
    public void TakeControl()
    {
        Core.FurtherAcls = new WaitingAcls(this).ForAsync;
        Mirrors.StartControl = () => new MirrorController(this);
    }
}
