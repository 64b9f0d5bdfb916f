namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// The links between machines. A cut link holds messages, as TCP does, and delivers them when it is mended.
/// </summary>
internal sealed class Network(World world)
{
    /// <summary>The machine of all clients.</summary>
    public const int Clients = 0;

    private const int Machines = 5;

    private readonly Traffic[] _cut = new Traffic[Machines * Machines];
    private readonly HashSet<(int Caller, int Called)> _blocked = [];
    private readonly List<Action> _held = [];

    public long Connections { get; set; }

    public bool IsCut(int from, int to, Traffic traffic) => (_cut[(from * Machines) + to] & traffic) != 0;

    public void Cut(int from, int to, Traffic traffic = Traffic.All) => _cut[(from * Machines) + to] |= traffic;

    public void Mend(int from, int to, Traffic traffic = Traffic.All)
    {
        _cut[(from * Machines) + to] &= ~traffic;
        Retransmit();
    }

    /// <summary>A firewall drops the connections that one machine makes to another. Those the other way round work.</summary>
    public void Block(int caller, int called) => _blocked.Add((caller, called));

    public void Unblock(int caller, int called)
    {
        _blocked.Remove((caller, called));
        Retransmit();
    }

    /// <summary>Whether a request and its answer get through.</summary>
    public bool CanCall(int caller, int called, Traffic traffic) =>
        !_blocked.Contains((caller, called)) && !IsCut(caller, called, traffic) && !IsCut(called, caller, traffic);

    public void MendAll()
    {
        _blocked.Clear();
        Array.Clear(_cut);
        Retransmit();
    }

    /// <summary>
    /// One direction of a connection: messages arrive in their order, or not at all from some point on.
    /// </summary>
    public Action<Action> Pipe(int from, int to, Traffic traffic, bool isAnswer = false)
    {
        var (queue, isBroken) = (new Queue<(long DueMs, Action Deliver)>(), false);
        return deliver =>
        {
            isBroken |= world.Chance(world.LostShare);
            if (!isBroken)
            {
                queue.Enqueue((world.NowMs + world.Delay(3), deliver));
                if (queue.Count == 1)
                {
                    ScheduleFirst();
                }
            }
        };

        void ScheduleFirst() => world.After(Math.Max(0, queue.Peek().DueMs - world.NowMs), DeliverFirst);

        void DeliverFirst()
        {
            if (IsCut(from, to, traffic) || _blocked.Contains(isAnswer ? (to, from) : (from, to)))
            {
                _held.Add(DeliverFirst);
                return;
            }

            var (_, deliver) = queue.Dequeue();
            if (queue.Count > 0)
            {
                ScheduleFirst();
            }

            deliver();
        }
    }

    private void Retransmit()
    {
        _held.ForEach(deliver => world.After(world.Delay(30), deliver));
        _held.Clear();
    }
}
