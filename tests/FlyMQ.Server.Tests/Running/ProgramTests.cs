using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Hosting.Running;

namespace FlyMQ.Server.Tests.Running;

/// <summary>The real program, as a process of its own.</summary>
public sealed class ProgramTests
{
    [Fact]
    public async Task A_wrong_configuration_ends_with_2_and_says_so_on_standard_error()
    {
        var (code, output, error) = await Run("--storage.sync", "sometimes");
        Assert.Equal(2, code);
        Assert.Equal("", output);
        Assert.Contains("storage.sync = \"sometimes\" (flag --storage.sync): not accepted; accepted: commit, interval, none", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_configuration_file_and_the_environment_reach_it()
    {
        using var folder = new TempFolder();
        var file = Path.Combine(folder.Path, "flymq.json");
        await File.WriteAllTextAsync(file, """{ "node": { "id": 5 } }""");
        var (code, output, _) = await Run("config", "print", "--config", file);
        Assert.Equal(0, code);
        Assert.Matches($@"node\.id +5 +{System.Text.RegularExpressions.Regex.Escape(file)}:1:13", output);
        Assert.Matches(@"logging\.level +error +environment FLYMQ_LOGGING_LEVEL", output);
    }

    [Fact]
    public async Task A_data_folder_in_use_ends_with_1_and_names_the_folder()
    {
        using var folder = new TempFolder();
        using var held = DataFolder.Open(folder.Path);
        var (code, output, error) = await Run("--data_dir", folder.Path);
        Assert.Equal(1, code);
        Assert.Equal("", output);
        Assert.Contains($"The data folder {folder.Path} belongs to another broker that runs", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_data_folder_in_use_is_refused_although_the_runtime_takes_no_locks()
    {
        using var folder = new TempFolder();
        using var held = DataFolder.Open(folder.Path);
        var (code, _, error) = await Run(["--data_dir", folder.Path, "--listeners", "clients=127.0.0.1:0"], locksFiles: false);
        Assert.Equal(1, code);
        Assert.Matches($"The data folder {folder.Path} (belongs to another broker|cannot be locked)", error);
    }

    // A broker with a wrong certificate must end before it lets clients in.
    [Theory]
    [InlineData("observability.tracing.", "--observability.tracing.enabled", "true")]
    [InlineData("observability.metrics.otlp.", "--observability.metrics.otlp.enabled", "true")]
    [InlineData("observability.clients.forward_", "--observability.clients.forward_endpoint", "localhost:4318")]
    public async Task A_file_of_certificates_that_is_missing_is_found_before_anything_starts(string keys, params string[] use)
    {
        using var folder = new TempFolder();
        var missing = Path.Combine(folder.Path, "none.pem");
        var (code, _, error) = await Run(
            ["--data_dir", folder.Path, "--health.listen", "127.0.0.1:0", $"--{keys}certificate_file", missing, .. use]);
        Assert.Equal(1, code);
        Assert.Contains($"{keys}certificate_file = \"{missing}\" cannot be used", error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Path.Combine(folder.Path, "metadata")));
    }

    [Fact]
    public async Task The_log_goes_on_while_nobody_reads_the_banner()
    {
        using var folder = new TempFolder();
        // A pipe takes 64 KiB, so the banner finds it full.
        var start = new ProcessStartInfo("sh", [
            "-c", "head -c 65536 /dev/zero; exec \"$0\" \"$@\"", Path.Combine(AppContext.BaseDirectory, "flymq"), "--data_dir", folder.Path, "--listeners", "clients=localhost:0",
            "--metadata.listen", "127.0.0.1:0", "--health.listen", "127.0.0.1:0", "--observability.metrics.enabled", "false", "--admin.enabled", "false", "--schemas.enabled", "false"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = folder.Path,
        };
        using var process = Process.Start(start)!;
        try
        {
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(60));
            string? line;
            do
            {
                line = await process.StandardError.ReadLineAsync(patience.Token);
                Assert.NotNull(line);
            }
            while (!line.Contains("Ready after", StringComparison.Ordinal));

            process.Signal(PosixSignal.SIGTERM);
            Assert.Contains("Stopped after", await process.StandardError.ReadToEndAsync(patience.Token), StringComparison.Ordinal);
        }
        finally
        {
            process.Kill();
        }
    }

    [Fact]
    public async Task It_has_TLS_under_a_user_id_without_a_home_and_a_hangup_stops_it_cleanly()
    {
        using var folder = new TempFolder();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
        await File.WriteAllTextAsync(Path.Combine(folder.Path, "tls.pem"), $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
        string[] stranger = ["unshare", "--user", "--map-user=54321", "--map-group=54321"];
        var probe = await Process.RunAsync("env", [.. stranger, "true"]);
        Assert.SkipUnless(probe.ExitCode == 0, "the system has no user namespaces");
        // The suite may run under nohup, and a signal that is ignored stays so.
        var start = new ProcessStartInfo("env", [
            "--default-signal=HUP", "--unset=HOME", .. stranger, Path.Combine(AppContext.BaseDirectory, "flymq"), "--data_dir", folder.Path, "--listeners", "clients=localhost:0",
            "--health.listen", "127.0.0.1:0", "--observability.metrics.enabled", "false", "--admin.enabled", "false", "--schemas.enabled", "false", "--logging.format", "json",
            "--security.protocols", "clients=SSL", "--security.tls.certificate_file", "tls.pem", "--security.tls.key_file", "tls.pem"])
        {
            RedirectStandardError = true,
            WorkingDirectory = folder.Path,
        };
        using var process = Process.Start(start)!;
        try
        {
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(60));
            while (await process.StandardError.ReadLineAsync(patience.Token) is { } line && !line.Contains("Ready after", StringComparison.Ordinal))
            {
            }

            process.Signal(PosixSignal.SIGHUP);
            Assert.Contains("Stopped after", await process.StandardError.ReadToEndAsync(patience.Token), StringComparison.Ordinal);
            await process.WaitForExitAsync(patience.Token);
            Assert.Equal((0, true), (process.ExitCode, File.Exists(Path.Combine(folder.Path, "clean-shutdown"))));
        }
        finally
        {
            process.Kill();
        }
    }

    private static Task<(int Code, string Output, string Error)> Run(params string[] args) => Run(args, locksFiles: true);

    private static async Task<(int Code, string Output, string Error)> Run(string[] args, bool locksFiles)
    {
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "flymq"), args)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetTempPath(),
        };
        start.Environment["FLYMQ_LOGGING_LEVEL"] = "error";
        start.Environment["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = locksFiles ? "0" : "1";
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var run = await Process.RunAndCaptureTextAsync(start, patience.Token);
        return (run.ExitStatus.ExitCode, run.StandardOutput, run.StandardError);
    }
}
