using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FlyMQ.Client;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Certificates;
using FlyMQ.TestKit.Certificates;

namespace FlyMQ.Server.Tests.Access;

/// <summary>Mutual TLS without a file of authorities. The broker is a process whose machine trusts the test's authority.</summary>
public sealed partial class MachineAuthoritiesTests : IDisposable
{
    private readonly TestCertificates _files = new();
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(2));

    public void Dispose()
    {
        _files.Dispose();
        _patience.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_certificate_of_the_machines_authorities_makes_a_super_user_only_if_that_is_asked_for(
        bool isAskedFor
    )
    {
        var health = FreePort();
        using var broker = Start(health, isAskedFor ? ["--security.tls.trust_machine_authorities", "true"] : []);
        try
        {
            var log = "";
            while (!Ready().IsMatch(log))
            {
                log += (await broker.StandardError.ReadLineAsync(_patience.Token) ?? throw new IOException(log)) + "\n";
            }

            var port = int.Parse(Ready().Match(log).Groups[1].Value, CultureInfo.InvariantCulture);
            Assert.Equal(
                isAskedFor ? ErrorCode.None : ErrorCode.ClusterAuthorizationFailed,
                await ListUsersAsync(port)
            );
            Assert.Equal(!isAskedFor, log.Contains("any authority that this machine trusts", StringComparison.Ordinal));
            Assert.Equal(isAskedFor ? null : "machine_authorities", await SecurityReasonAsync(health));
        }
        finally
        {
            broker.Kill();
            await broker.WaitForExitAsync(CancellationToken.None);
        }
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task Health_names_an_advertised_host_that_the_certificate_lacks()
    {
        var health = FreePort();
        using var broker = Start(
            health,
            ["--security.tls.trust_machine_authorities", "true", "--advertised_listeners", "clients=127.0.0.2"]
        );
        try
        {
            var log = "";
            while (!Ready().IsMatch(log))
            {
                log += (await broker.StandardError.ReadLineAsync(_patience.Token) ?? throw new IOException(log)) + "\n";
            }

            Assert.Equal("certificate_name_missing", await SecurityReasonAsync(health));
            Assert.Contains("Clients are told to connect to 127.0.0.2", log, StringComparison.Ordinal);
        }
        finally
        {
            broker.Kill();
            await broker.WaitForExitAsync(CancellationToken.None);
        }
    }

    private static int FreePort() => FlyMQ.TestKit.Processes.FreePorts.Take(1);

    [GeneratedRegex(@"Ready after .*:(\d+)\n")]
    private static partial Regex Ready();

    private Process Start(int health, string[] more)
    {
        var certificate = _files.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(1));
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "flymq"), more)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = _files.Folder,
            Environment =
            {
                ["SSL_CERT_FILE"] = _files.AuthorityFile,
                ["SSL_CERT_DIR"] = Directory.CreateDirectory(Path.Combine(_files.Folder, "none")).FullName,
                ["FLYMQ_DATA_DIR"] = Path.Combine(_files.Folder, "data"),
                ["FLYMQ_LISTENERS"] = "clients=127.0.0.1:0",
                ["FLYMQ_HEALTH_LISTEN"] = $"127.0.0.1:{health}",
                ["FLYMQ_OBSERVABILITY_METRICS_ENABLED"] = "false",
                ["FLYMQ_ADMIN_ENABLED"] = "false",
                ["FLYMQ_SCHEMAS_ENABLED"] = "false",
                ["FLYMQ_AUTHORIZATION_ENABLED"] = "true",
                ["FLYMQ_SECURITY_PROTOCOLS"] = "clients=SSL",
                ["FLYMQ_SECURITY_TLS_CERTIFICATE_FILE"] = certificate,
                ["FLYMQ_SECURITY_TLS_KEY_FILE"] = TestCertificates.KeyOf(certificate),
                ["FLYMQ_SECURITY_TLS_CLIENT_AUTH"] = "required",
                ["FLYMQ_SECURITY_TLS_ALLOW_BUILT_IN_USERS"] = "true",
                ["FLYMQ_SECURITY_TLS_PRINCIPAL_MAPPING_RULES"] = "RULE:^CN=(.*)$/$1/",
            },
        };
        return Process.Start(start)!;
    }

    private async Task<ErrorCode> ListUsersAsync(int port)
    {
        var file = _files.Issue("admin.pem", "CN=admin", TimeSpan.FromDays(1), isClient: true);
        using var certificate = X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file));
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port, _patience.Token);
        await using var tls = new SslStream(socket.GetStream());
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            CertificateChainPolicy = OfflineChains.Policy([_files.Authority]),
            ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
        };
        await tls.AuthenticateAsClientAsync(options, _patience.Token);
        var kafka = new KafkaConnection(tls, "test", maxAnswerBytes: 1 << 20);
        return (await kafka.AskAsync(new DescribeUserScramCredentialsRequest(), _patience.Token)).ErrorCode;
    }

    private async Task<string?> SecurityReasonAsync(int port)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        while (true)
        {
            using var answer = await http.GetAsync(new Uri($"http://127.0.0.1:{port}/health"), _patience.Token);
            var checks = JsonNode.Parse(await answer.Content.ReadAsStringAsync(_patience.Token))!["checks"]!;
            // The process is healthy before the monitor has looked at the serving broker. The cluster is not.
            if ((string?)checks["cluster"]!["status"] == "healthy")
            {
                return (string?)checks["security"]!["reason"];
            }

            await Task.Delay(20, _patience.Token);
        }
    }
}
