using System.Diagnostics;
using FlyMQ.Broker.Tests.Security;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Tiering;
using FlyMQ.Tiering.S3;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>A real MinIO or Garage on loopback, with one empty bucket and a static key.</summary>
internal sealed class LocalStore : IAsyncDisposable
{
    private const string KeyId = "GK0123456789abcdef01234567",
        Secret = "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2";

    private readonly TestCertificates _certificates = new();
    private readonly int _port = FreePorts.Take(2);
    private Process? _server;

    public BucketOptions Bucket { get; private set; } =
        new()
        {
            Name = "records",
            AccessKeyId = KeyId,
            SecretAccessKey = Secret,
        };

    private string Folder => _certificates.Folder;

    /// <param name="kind">minio, minio-tls or garage.</param>
    public static async Task<LocalStore> StartAsync(string kind)
    {
        var name = kind.Split('-')[0];
        var program = Programs.Find(name);
        Assert.SkipWhen(
            program is null,
            $"{name} is not installed. ./test.sh gets it from conda-forge, if micromamba is there."
        );
        var store = new LocalStore();
        try
        {
            await (name == "garage" ? store.StartGarageAsync(program) : store.StartMinioAsync(program, kind != name));
            return store;
        }
        catch
        {
            await store.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            _server.Kill();
            await _server.WaitForExitAsync();
            _server.Dispose();
        }

        _certificates.Dispose();
    }

    private async Task StartMinioAsync(string program, bool hasTls)
    {
        var certificates = Directory.CreateDirectory(Path.Combine(Folder, "certs")).FullName;
        if (hasTls)
        {
            var issued = _certificates.Issue("store.pem", "CN=localhost", TimeSpan.FromDays(1));
            File.Copy(issued, Path.Combine(certificates, "public.crt"));
            File.Copy(TestCertificates.KeyOf(issued), Path.Combine(certificates, "private.key"));
        }

        Bucket = Bucket with
        {
            Endpoint = new Uri($"{(hasTls ? "https" : "http")}://127.0.0.1:{_port}"),
            CertificateFile = hasTls ? _certificates.AuthorityFile : null,
        };
        Start(
            program,
            ["server", "--quiet", $"--address=127.0.0.1:{_port}", $"--certs-dir={certificates}", $"{Folder}/data"],
            new()
            {
                ["MINIO_ROOT_USER"] = KeyId,
                ["MINIO_ROOT_PASSWORD"] = Secret,
                ["MINIO_BROWSER"] = "off",
                ["MINIO_UPDATE"] = "off",
            }
        );
        using var client = S3Clients.For(Bucket);
        await RetryAsync(() => client.PutBucketAsync(Bucket.Name));
    }

    private async Task StartGarageAsync(string program)
    {
        var config = Path.Combine(Folder, "garage.toml");
        await File.WriteAllTextAsync(
            config,
            $"""
            metadata_dir = "{Folder}/meta"
            data_dir = "{Folder}/data"
            db_engine = "sqlite"
            replication_factor = 1
            rpc_bind_addr = "127.0.0.1:{_port + 1}"
            rpc_public_addr = "127.0.0.1:{_port + 1}"
            rpc_secret = "{Secret}"
            [s3_api]
            s3_region = "garage"
            api_bind_addr = "127.0.0.1:{_port}"
            """
        );
        Bucket = Bucket with { Endpoint = new Uri($"http://127.0.0.1:{_port}"), Region = "garage" };
        Start(program, ["-c", config, "server"], []);
        await RetryAsync(() => RunAsync("status"));
        await RunAsync($"layout assign -z here -c 1G {(await RunAsync("node id -q")).Split('@')[0]}");
        await RunAsync("layout apply --version 1");
        await RunAsync($"key import --yes {KeyId} {Secret}");
        await RunAsync($"bucket create {Bucket.Name}");
        await RunAsync($"bucket allow --read --write {Bucket.Name} --key {KeyId}");

        async Task<string> RunAsync(string command) =>
            (await ProgramRun.OfAsync(program, ["-c", config, .. command.Split(' ')])).Succeeded().Output;
    }

    private void Start(string program, string[] arguments, Dictionary<string, string> variables)
    {
        var start = new ProcessStartInfo("sh", ["-c", "exec \"$@\" > log 2>&1", "sh", program, .. arguments])
        {
            WorkingDirectory = Folder,
        };
        foreach (var (name, value) in variables.Append(new("HOME", Folder)))
        {
            start.Environment[name] = value;
        }

        _server = Process.Start(start);
    }

    private async Task RetryAsync(Func<Task> call)
    {
        var began = Stopwatch.StartNew();
        while (await Record.ExceptionAsync(call) is { } error)
        {
            if (_server!.HasExited || began.Elapsed > TimeSpan.FromMinutes(2))
            {
                Assert.Fail($"The store has not started: {error}\n{File.ReadAllText(Path.Combine(Folder, "log"))}");
            }

            await Task.Delay(100);
        }
    }
}
