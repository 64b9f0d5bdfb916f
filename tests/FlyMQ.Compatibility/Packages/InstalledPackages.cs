using System.IO.Compression;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Packages;

/// <summary>Each package, installed and used with the manual's commands. They run alone, because a publish rebuilds the broker.</summary>
[Trait("long", "packages")]
[Collection(nameof(InstalledPackages))]
[CollectionDefinition(nameof(InstalledPackages), DisableParallelization = true)]
public sealed class InstalledPackages
{
    [Fact]
    public Task The_tarball_runs_as_any_user_and_as_a_service() => PrivateMachine.RunAsync("tarball");

    [Fact]
    public Task The_Debian_package_keeps_its_records_through_upgrade_restore_move_and_removal() =>
        PrivateMachine.RunAsync("debian");

    [Fact]
    public async Task Lintian_finds_no_error_that_the_package_does_not_explain()
    {
        Installed.Require(Programs.Find("lintian") is not null, "lintian is not installed");
        var package = Directory.GetFiles(await PrivateMachine.PackagesAsync(), "flymq_*.deb").Single();

        var run = await ProgramRun.OfAsync("lintian", ["--fail-on=error", package], limit: TimeSpan.FromMinutes(10));

        Assert.DoesNotContain(run.Succeeded().Lines, line => line.StartsWith("E:", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Each_NuGet_package_has_the_notices_of_what_it_embeds()
    {
        var packages = Directory.GetFiles(await PrivateMachine.PackagesAsync(), "*.nupkg");

        Assert.Equal(5, packages.Length);
        Assert.All(packages, package =>
        {
            using var archive = ZipFile.OpenRead(package);
            using var notices = new StreamReader(archive.GetEntry("THIRD-PARTY-NOTICES")!.Open());
            var library = Path.GetFileName(package).Split('.') switch
            {
                ["flymq-cli", ..] => "Spectre.Console",
                ["FlyMQ", "Queues", ..] => "Snappier",
                _ => "ZRender",
            };
            Assert.Contains(library, notices.ReadToEnd(), StringComparison.Ordinal);
        });
    }

    [Fact]
    public Task The_image_serves_clients_that_have_the_password() => PrivateMachine.RunAsync("image", "umoci");

    [Fact]
    public Task The_nodes_of_the_compose_file_form_a_cluster() =>
        PrivateMachine.RunAsync(
            "compose",
            "umoci",
            "promtool",
            "openssl",
            "/usr/lib/python3/dist-packages/yaml/__init__.py"
        );

    [Fact]
    public Task The_dotnet_tools_take_a_record_and_give_it_back() => PrivateMachine.RunAsync("tools");

    [Fact]
    public Task A_new_xunit_project_runs_transactions_with_FlyMQ_Testing() => PrivateMachine.RunAsync("xunit");

    [Fact]
    public Task A_clone_builds_and_takes_the_first_steps_of_the_README() => PrivateMachine.RunAsync("clone", "git");

    [Fact]
    public Task Each_example_client_reads_what_it_has_written()
    {
        Installed.RequireKafka();
        KafkaJsHelper.Require();
        KafkaPythonHelper.Require();
        return PrivateMachine.RunAsync("clients", "javac");
    }
}
