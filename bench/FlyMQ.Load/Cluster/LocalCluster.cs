using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Load.Compare;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Load.Cluster;

/// <summary>Nodes of one broker on this machine, with ids from 1. The first three vote. All share all cores.</summary>
internal sealed class LocalCluster(BrokerKind kind, string work, CancellationToken interrupted) : IDisposable
{
    public const int Voters = 3;
    public const short MetadataVersion = 12;

    private const int TlsPortOffset = 4;
    private const int LimitSeconds = 90;

    private readonly List<BrokerProcess> _nodes = [];
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);

    public IReadOnlyList<BrokerProcess> Nodes => _nodes;

    /// <summary>Further flags for the nodes of FlyMQ that start from now on.</summary>
    public IReadOnlyList<string> FlyMQOptions { get; set; } = [];

    public string CertificateFile { get; } = Path.Combine(work, $"{Guid.NewGuid()}.pem");

    public string TlsBootstrap => $"127.0.0.1:{_nodes[0].Port + TlsPortOffset}";

    /// <summary>The CPU time of all nodes without Java's compilers, which rest in a broker that has run for long.</summary>
    public double CpuSeconds => AllCpuSeconds - CompilerSeconds;

    public double CompilerSeconds => _nodes.Sum(node => CpuClock.CompilerSecondsOf(node.ProcessId));

    private double AllCpuSeconds => _nodes.Sum(node => CpuClock.SecondsOf(node.ProcessId));

    private string KeyFile => CertificateFile + ".key";

    /// <summary>Starts nodes until there are so many, and returns when each lists all of them.</summary>
    public void GrowTo(int count)
    {
        var running = _nodes.Count;
        if (running == 0)
        {
            WriteCertificate();
        }

        while (_nodes.Count < count)
        {
            var id = _nodes.Count + 1;
            var ofNode = kind with
            {
                Command = (folder, port) =>
                    kind.IsFlyMQ ? FlyMQCommand(id, folder, port) : KafkaCommand(id, folder, port),
            };
            var node = new BrokerProcess(ofNode, $"0-{Environment.ProcessorCount - 1}", work, interrupted);
            // The ports of a node that has not started yet still look free.
            if (_nodes.TrueForAll(other => Math.Abs(other.Port - node.Port) >= BrokerKind.Ports))
            {
                _nodes.Add(node);
            }
        }

        _nodes[running..].ForEach(node => node.Start());
        Await($"{count} nodes", IsWhole);
    }

    /// <exception cref="IOException">A node has ended.</exception>
    public bool IsWhole() =>
        _nodes.TrueForAll(node => node.ProcessId > 0)
        && _nodes.TrueForAll(node => BrokersKnownTo(node) == _nodes.Count);

    /// <summary>The number of brokers that a node tells clients of; 0 if it does not answer.</summary>
    public static int BrokersKnownTo(BrokerProcess node)
    {
        try
        {
            using var connection = new Connection(node.Bootstrap);
            return connection.Ask(new MetadataRequest { Topics = [] }, MetadataVersion).Brokers.Count;
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return 0;
        }
    }

    public void Await(string what, Func<bool> isDone, double pauseSeconds = 0.05)
    {
        for (var waited = Stopwatch.StartNew(); !isDone(); Pause(pauseSeconds))
        {
            if (waited.Elapsed.TotalSeconds > LimitSeconds)
            {
                throw new IOException($"{kind.Name}: waited {LimitSeconds} s in vain for {what}.");
            }
        }
    }

    /// <summary>Waits until the nodes have finished what a load has left to do, but not for long.</summary>
    public void AwaitIdle()
    {
        const double SampleSeconds = 0.25,
            IdleShare = 0.15,
            MostSeconds = 4;
        for (var waited = 0.0; waited < MostSeconds; waited += SampleSeconds)
        {
            var before = AllCpuSeconds;
            Pause(SampleSeconds);
            if (AllCpuSeconds - before < SampleSeconds * IdleShare)
            {
                return;
            }
        }
    }

    public void Pause(double seconds)
    {
        interrupted.WaitHandle.WaitOne(TimeSpan.FromSeconds(seconds));
        interrupted.ThrowIfCancellationRequested();
    }

    public void Dispose() => Parallel.ForEach(_nodes, node => node.Dispose());

    private string VoterList(char separator) =>
        string.Join(',', _nodes.Take(Voters).Select((node, i) => $"{i + 1}{separator}127.0.0.1:{node.Port + 1}"));

    private List<string> FlyMQCommand(int id, string folder, int port)
    {
        List<string> command =
        [
            "env",
            $"FLYMQ_CLUSTER_SECRET={_secret}",
            .. kind.Command(folder, port),
            $"--node.id={id}",
            $"--cluster.nodes={VoterList('=')}",
            "--security.protocols=tls=SSL",
            $"--security.tls.certificate_file={CertificateFile}",
            $"--security.tls.key_file={KeyFile}",
        ];
        command[command.IndexOf("--listeners") + 1] += $",tls=127.0.0.1:{port + TlsPortOffset}";
        command.AddRange(FlyMQOptions);
        return id <= Voters ? command : [.. command, $"--cluster.address=127.0.0.1:{port + 1}"];
    }

    private List<string> KafkaCommand(int id, string folder, int port)
    {
        var forClients = $"PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{port + TlsPortOffset}";
        return
        [
            "env",
            "KAFKA_OPTS=-XX:-UseDynamicNumberOfCompilerThreads",
            "KAFKA_CLUSTER_ID=Zmx5bXEtY29tcGFyZS0wMQ",
            .. kind.Command(folder, port),
            $"node.id={id}",
            $"controller.quorum.voters={VoterList('@')}",
            $"listeners={forClients},CONTROLLER://127.0.0.1:{port + 1}",
            $"advertised.listeners={forClients}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "min.insync.replicas=2",
            "ssl.keystore.type=PEM",
            $"ssl.keystore.location={KeyFile}",
        ];
    }

    private void WriteCertificate()
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        var now = DateTimeOffset.UtcNow;
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(1));
        File.WriteAllText(CertificateFile, certificate.ExportCertificatePem());
        // Kafka reads key and certificate from one file.
        File.WriteAllLines(KeyFile, [key.ExportPkcs8PrivateKeyPem(), certificate.ExportCertificatePem()]);
    }
}
