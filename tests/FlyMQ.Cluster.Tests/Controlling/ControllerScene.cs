using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Control;

namespace FlyMQ.Cluster.Tests.Controlling;

/// <summary>
/// Node 1 as the controller. Ticks come every 50 ms, heartbeats every 500 ms. A transcript has each decision with its time.
/// </summary>
public abstract class ControllerScene
{
    internal MetadataScene Scene { get; } = new();

    internal ControllerState State { get; } =
        new(new ControllerOptions(), new ConfigResolver(1, new Dictionary<string, string>()), Guid.NewGuid);

    /// <summary>The brokers that are heard, and how their heartbeats differ from a healthy one.</summary>
    internal Dictionary<int, Func<BrokerHeartbeat, BrokerHeartbeat>> Beats { get; } =
        new()
        {
            [1] = beat => beat,
            [2] = beat => beat,
            [3] = beat => beat,
        };

    internal object Connection { get; } = new();

    internal long NowMs { get; set; }

    internal List<string> Run(int ms, bool isController = true)
    {
        List<string> transcript = [];
        for (var endMs = NowMs + ms; NowMs < endMs; NowMs += 50)
        {
            foreach (var (broker, change) in Beats.Where(_ => NowMs % 500 == 0))
            {
                var beat = new BrokerHeartbeat(Scene.EpochOf(broker), Scene.Image.Version, BrokerCondition.Ready);
                State.OnHeartbeat(broker, change(beat), Connection, NowMs);
            }

            var commands = State.Tick(Scene.Image, isController, mayPropose: true, NowMs);
            transcript.AddRange(
                commands.Select(command => $"{NowMs} {Describe.Command(command)} {Scene.Apply(command)}")
            );
        }

        return transcript;
    }
}
