using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.TestKit.Stores;

/// <summary>One empty bucket: a folder, or in a real MinIO, Garage or Azurite on loopback, with a static key.</summary>
internal sealed class LocalStore : IAsyncDisposable
{
    public const string Bucket = "records",
        Account = "flymq",
        KeyId = "GK0123456789abcdef01234567",
        Secret = "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2";

    private readonly TestCertificates _certificates = new();
    private readonly int _port = FreePorts.Take(2);
    private Process? _server;
    private ProcessStartInfo? _start;

    public Uri Endpoint => new($"{(CertificateFile is null ? "http" : "https")}://{Host}:{_port}");

    public string? Region { get; private set; }

    public string? CertificateFile { get; private set; }

    /// <summary>The address of the folder that has the clusters, as a restore takes it.</summary>
    public string Url =>
        Kind switch
        {
            "folder" => $"file://{BucketFolder}",
            "azurite" => $"azure://{Bucket}/flymq",
            _ => $"s3://{Bucket}/flymq",
        };

    /// <summary>The keys of a broker that uses the bucket.</summary>
    public Dictionary<string, string> Settings =>
        Kind switch
        {
            "folder" => new() { ["tiering.url"] = Url },
            "azurite" => new()
            {
                ["tiering.url"] = Url,
                ["tiering.azure.endpoint"] = $"{Endpoint}{Account}",
                ["tiering.azure.account"] = Account,
                ["tiering.azure.account_key"] = Secret,
            },
            _ => SettingsOfS3,
        };

    // Earlier releases know these too.
    private Dictionary<string, string> SettingsOfS3 =>
        new()
        {
            ["tiering.s3.bucket"] = Bucket,
            ["tiering.s3.endpoint"] = Endpoint.ToString(),
            ["tiering.s3.region"] = Region ?? "",
            ["tiering.s3.access_key_id"] = KeyId,
            ["tiering.s3.secret_access_key"] = Secret,
            ["tiering.s3.certificate_file"] = CertificateFile ?? "",
        };

    private string Kind { get; init; } = "";

    private string BucketFolder => Path.Combine(Folder, Bucket);

    private string Marker => Path.Combine(BucketFolder, "flymq-bucket");

    private string Host { get; init; } = "";

    private string Folder => _certificates.Folder;

    /// <param name="kind">folder, azurite, garage, minio, minio-tls or minio-locked.</param>
    /// <param name="host">Another address is for MinIO without TLS, in a network namespace of the test's.</param>
    public static async Task<LocalStore> StartAsync(string kind, string host = "127.0.0.1")
    {
        if (kind == "folder")
        {
            var folder = new LocalStore { Kind = kind };
            Directory.CreateDirectory(folder.BucketFolder);
            folder.StartAgain();
            return folder;
        }

        var name = kind.Split('-')[0];
        var program = Programs.Find(name == "azurite" ? "azurite-blob" : name);
        Installed.Require(
            program is not null,
            name == "azurite"
                ? "Azurite is not installed. ./test.sh long tiering gets it from npm."
                : $"{name} is not installed. ./test.sh gets it from conda-forge, if micromamba is there."
        );
        var store = new LocalStore { Kind = kind, Host = host };
        try
        {
            await (
                name switch
                {
                    "azurite" => store.StartAzuriteAsync(program),
                    "garage" => store.StartGarageAsync(program),
                    _ => store.StartMinioAsync(program, hasTls: kind == "minio-tls"),
                }
            );
            return store;
        }
        catch
        {
            await store.DisposeAsync();
            throw;
        }
    }

    /// <summary>A folder then looks like a mount point without its file system.</summary>
    public async Task KillAsync()
    {
        if (Kind == "folder")
        {
            File.Delete(Marker);
        }

        if (_server is not null)
        {
            if (Kind == "azurite")
            {
                // It saves the names of its objects only now and then, and when it is asked to end.
                await ProgramRun.OfAsync("sh", ["-c", $"kill {_server.Id}"]);
            }
            else
            {
                _server.Kill();
            }

            await _server.WaitForExitAsync();
            _server.Dispose();
            _server = null;
        }
    }

    /// <summary>Does not wait until it answers.</summary>
    public void StartAgain()
    {
        if (Kind == "folder")
        {
            File.WriteAllBytes(Marker, []);
            return;
        }

        _server = Process.Start(_start!);
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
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

        CertificateFile = hasTls ? _certificates.AuthorityFile : null;
        Start(
            program,
            ["server", "--quiet", $"--address={Host}:{_port}", $"--certs-dir={certificates}", $"{Folder}/data"],
            new()
            {
                ["MINIO_ROOT_USER"] = KeyId,
                ["MINIO_ROOT_PASSWORD"] = Secret,
                ["MINIO_BROWSER"] = "off",
                ["MINIO_UPDATE"] = "off",
            }
        );
        string[] creation =
        [
            .. $"-sS --fail-with-body --noproxy * -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u {KeyId}:{Secret}".Split(
                ' '
            ),
            .. $"-H x-amz-content-sha256:UNSIGNED-PAYLOAD {Endpoint}{Bucket} --cacert".Split(' '),
            _certificates.AuthorityFile,
            .. Kind == "minio-locked" ? (string[])["-H", "x-amz-bucket-object-lock-enabled:true"] : [],
        ];
        var curl = Programs.Require("curl");
        await RetryAsync(async () => (await ProgramRun.OfAsync(curl, creation)).Succeeded());
    }

    private async Task StartAzuriteAsync(string program)
    {
        Start(
            program,
            ["--disableTelemetry", "--silent", "--blobHost", Host, "--blobPort", $"{_port}", "--location", Folder],
            new() { ["AZURITE_ACCOUNTS"] = $"{Account}:{Secret}" }
        );
        // Azure's "Shared Key": the verb, eleven headers that are empty here, its own headers, and the resource.
        string[] headers = [$"x-ms-date:{DateTimeOffset.UtcNow:r}", "x-ms-version:2026-02-06"];
        var signed =
            $"PUT{new string('\n', 12)}{string.Join('\n', headers)}\n/{Account}/{Account}/{Bucket}\nrestype:container";
        var signature = HMACSHA256.HashData(Convert.FromBase64String(Secret), Encoding.UTF8.GetBytes(signed));
        string[] creation =
        [
            .. $"-sS --fail-with-body --noproxy * -X PUT {Endpoint}{Account}/{Bucket}?restype=container".Split(' '),
            .. headers
                .Append($"Authorization:SharedKey {Account}:{Convert.ToBase64String(signature)}")
                .SelectMany(header => new[] { "-H", header }),
        ];
        var curl = Programs.Require("curl");
        await RetryAsync(async () => (await ProgramRun.OfAsync(curl, creation)).Succeeded());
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
        Region = "garage";
        Start(program, ["-c", config, "server"], []);
        await RetryAsync(() => RunAsync("status"));
        await RunAsync($"layout assign -z here -c 1G {(await RunAsync("node id -q")).Split('@')[0]}");
        await RunAsync("layout apply --version 1");
        await RunAsync($"key import --yes {KeyId} {Secret}");
        await RunAsync($"bucket create {Bucket}");
        await RunAsync($"bucket allow --read --write {Bucket} --key {KeyId}");

        async Task<string> RunAsync(string command) =>
            (await ProgramRun.OfAsync(program, ["-c", config, .. command.Split(' ')])).Succeeded().Output;
    }

    private void Start(string program, string[] arguments, Dictionary<string, string> variables)
    {
        _start = new ProcessStartInfo("sh", ["-c", "exec \"$@\" > log 2>&1", "sh", program, .. arguments])
        {
            WorkingDirectory = Folder,
        };
        foreach (var (name, value) in variables.Append(new("HOME", Folder)))
        {
            _start.Environment[name] = value;
        }

        StartAgain();
    }

    private async Task RetryAsync(Func<Task> call)
    {
        var began = Stopwatch.StartNew();
        while (await Xunit.Record.ExceptionAsync(call) is { } error)
        {
            if (_server!.HasExited || began.Elapsed > TimeSpan.FromMinutes(2))
            {
                Assert.Fail($"The store has not started: {error}\n{File.ReadAllText(Path.Combine(Folder, "log"))}");
            }

            await Task.Delay(100);
        }
    }
}
