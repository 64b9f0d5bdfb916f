using System.Diagnostics;
using FlyMQ.Verification.Faults;

namespace FlyMQ.Verification.Clusters;

/// <summary>
/// A network namespace for each node, and one for the load, which routes between them. The namespaces have no names
/// and no link to the machine's network. They are gone with their processes, whatever happens.
/// </summary>
internal sealed class PrivateNetwork : IAsyncDisposable
{
    /// <summary>Tells the inner process which namespace is the machine's.</summary>
    public const string OuterOption = "--outer-network";

    /// <summary>The exit code of a run that this user cannot make.</summary>
    public const int Skipped = 77;

    /// <summary>An address in the load's namespace that all nodes reach.</summary>
    public const string SharedHost = "10.0.0.1";

    private const string Needs =
        "unshare --net --mount sh -c 'ip link add name probe type veth peer name peer "
        + "&& tc qdisc add dev probe root htb && tc qdisc add dev peer root tbf rate 1mbit burst 8k latency 1s' "
        + $"&& losetup --find > /dev/null && mkfs.ext4 -V 2> /dev/null && ls {FalseClock.Libraries} > /dev/null";

    private static bool _hasArrived;

    private readonly Dictionary<int, Process> _keepers = [];
    private readonly List<string> _cuts = [];
    private readonly HashSet<int> _slowed = [];

    private static string OwnNamespace => new FileInfo("/proc/self/ns/net").LinkTarget!;

    public static string HostOf(int node) => $"10.0.{node}.2";

    /// <summary>Runs this program again in a new namespace. That run ends early when its input is closed.</summary>
    public static async Task<int> RunInsideAsync(string[] arguments, TextWriter output, CancellationToken interrupt)
    {
        if (await TryRunAsync(Needs) is { } refusal)
        {
            await output.WriteLineAsync(
                $"Skipped: faults of a cluster need root, loop devices, iproute2, e2fsprogs and libfaketime. {refusal}"
            );
            return Skipped;
        }

        // In a session of its own, because a Ctrl-C of the terminal's would also end the commands that it runs.
        string[] command = ["unshare", "--net", Environment.ProcessPath!, .. arguments, OuterOption, OwnNamespace];
        using var inner = Process.Start(
            new ProcessStartInfo("setsid", command) { RedirectStandardInput = true, RedirectStandardOutput = true }
        )!;
        using var ending = interrupt.Register(inner.StandardInput.Close);
        while (await inner.StandardOutput.ReadLineAsync(CancellationToken.None) is { } line)
        {
            await output.WriteLineAsync(line);
        }

        await inner.WaitForExitAsync(CancellationToken.None);
        return inner.ExitCode;
    }

    /// <summary>The first step of the inner process.</summary>
    /// <returns>Cancelled with <paramref name="interrupt"/>, and when the outer process is interrupted or gone.</returns>
    public static CancellationToken Arrive(string outer, CancellationToken interrupt)
    {
        if (!outer.StartsWith("net:[", StringComparison.Ordinal) || outer == OwnNamespace)
        {
            throw new InvalidOperationException("The load is not in a network namespace of its own.");
        }

        _hasArrived = true;
        RunAsync($"ip link set lo up && ip address add {SharedHost}/32 dev lo").GetAwaiter().GetResult();
        var ending = CancellationTokenSource.CreateLinkedTokenSource(interrupt);
        new Thread(() =>
        {
            Console.OpenStandardInput().CopyTo(Stream.Null);
            ending.Cancel();
        })
        {
            IsBackground = true,
        }.Start();
        return ending.Token;
    }

    /// <summary>Makes a node's namespace, and links it to the load's.</summary>
    public async Task AddAsync(int node)
    {
        // The filter would drop the packets of the way back too.
        await RunAsync("cd /proc/sys/net/ipv4 && echo 1 > ip_forward && echo 0 | tee conf/*/rp_filter");
        // "cat" ends with this process, whose pipe it reads.
        var start = new ProcessStartInfo("unshare", ["--net", "sh", "-c", "echo made && exec cat"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        var keeper = _keepers[node] = Process.Start(start)!;
        if (await keeper.StandardOutput.ReadLineAsync() != "made")
        {
            throw new InvalidOperationException($"Node {node} got no network namespace.");
        }

        var (link, router) = ($"node{node}", $"10.0.{node}.1");
        await RunAsync(
            $"ip link add name {link} type veth peer name eth0 netns {keeper.Id} "
                + $"&& ip address add {router}/24 dev {link} && ip link set {link} up "
                + $"&& nsenter -t {keeper.Id} -n sh -c 'ip link set lo up && ip address add {HostOf(node)}/24 dev eth0 "
                + $"&& ip link set eth0 up && ip route add default via {router}'"
        );
    }

    /// <summary>The arguments before a node's command line.</summary>
    public IEnumerable<string> Enter(int node) => ["nsenter", "-t", $"{_keepers[node].Id}", "-n"];

    /// <summary>Drops the packets from one node to another, silently.</summary>
    /// <param name="port">Only those to this port, so that the other node's own connections go on.</param>
    public Task CutAsync(int from, int to, int? port)
    {
        _cuts.Add($"from {HostOf(from)} to {HostOf(to)} {(port is null ? "" : $"ipproto tcp dport {port} ")}blackhole");
        return RunAsync($"ip rule add {_cuts[^1]}");
    }

    /// <summary>Limits the packets from one node to another. Those that would wait for over 200 ms are dropped.</summary>
    public async Task SlowAsync(int from, int to, int bytesPerSecond)
    {
        // Packets that no filter chooses pass the root unhindered, so clients keep their speed.
        await (_slowed.Add(to) ? RunAsync($"tc qdisc add dev node{to} root handle 1: htb") : Task.CompletedTask);
        await RunAsync(
            $"tc class add dev node{to} parent 1: classid 1:{from} htb rate 10gbit quantum 65536 "
                + $"&& tc qdisc add dev node{to} parent 1:{from} tbf rate {bytesPerSecond}bps burst 8k latency 200ms "
                + $"&& tc filter add dev node{to} parent 1: protocol ip u32 match ip src {HostOf(from)} flowid 1:{from}"
        );
    }

    /// <summary>Ends all cuts and limits.</summary>
    public async Task MendAsync()
    {
        var steps = _cuts
            .Select(cut => $"ip rule delete {cut}")
            .Concat(_slowed.Select(node => $"tc qdisc delete dev node{node} root"));
        await RunAsync(string.Join(" && ", steps.DefaultIfEmpty("true")));
        _cuts.Clear();
        _slowed.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var keeper in _keepers.Values)
        {
            keeper.StandardInput.Close();
            await keeper.WaitForExitAsync();
            keeper.Dispose();
        }
    }

    private static async Task RunAsync(string script)
    {
        if ((_hasArrived ? await TryRunAsync(script) : "this is the machine's own network") is { } error)
        {
            throw new InvalidOperationException($"{script}: {error}");
        }
    }

    /// <returns>Null, or what went wrong.</returns>
    private static async Task<string?> TryRunAsync(string script)
    {
        var run = await Process.RunAndCaptureTextAsync("/bin/sh", ["-c", script]);
        return run.ExitStatus.ExitCode == 0 ? null : (run.StandardOutput + run.StandardError).Trim();
    }
}
