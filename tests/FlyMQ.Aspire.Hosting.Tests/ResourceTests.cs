using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;

namespace FlyMQ.Aspire.Hosting.Tests;

/// <summary>The application model, without the orchestrator. <c>./test.sh long aspire</c> runs it.</summary>
public sealed class ResourceTests : IDisposable
{
    private readonly DirectoryInfo _project = Directory.CreateTempSubdirectory("flymq-aspire-");

    public void Dispose() => _project.Delete(recursive: true);

    [Fact]
    public async Task The_broker_binds_its_target_port_and_advertises_the_proxy()
    {
        var builder = Builder();
        var kafka = builder.AddFlyMQ("kafka", adminPassword: builder.AddParameter("chosen", "secret")).Resource;
        var shop = builder
            .AddExecutable("shop", "shop", ".")
            .WithReference(builder.CreateResourceBuilder(kafka))
            .Resource;
        using var app = builder.Build();

        var variables = (await ConfigurationAsync(app, kafka)).EnvironmentVariables.ToDictionary();

        Assert.Equal("clients=localhost:6000", variables["FLYMQ_LISTENERS"]);
        Assert.Equal("clients=localhost:5000", variables["FLYMQ_ADVERTISED_LISTENERS"]);
        Assert.Equal("localhost:6001", variables["FLYMQ_ADMIN_LISTEN"]);
        Assert.Equal("localhost:6002", variables["FLYMQ_HEALTH_LISTEN"]);
        Assert.Equal("secret", variables["FLYMQ_ADMIN_PASSWORD"]);
        Assert.Equal("true", variables["FLYMQ_LOGGING_STDOUT"]);
        Assert.Equal("localhost:6003", variables["FLYMQ_SCHEMAS_LISTEN"]);
        var ofShop = (await ConfigurationAsync(app, shop)).EnvironmentVariables.ToDictionary();
        Assert.Equal(
            ("localhost:5000", "localhost", "5000"),
            (ofShop["ConnectionStrings__kafka"], ofShop["KAFKA_HOST"], ofShop["KAFKA_PORT"])
        );
        Assert.Equal("http://localhost:5003", ofShop["KAFKA_SCHEMAREGISTRYURL"]);
    }

    [Fact]
    public async Task Settings_become_flags_and_a_relative_folder_begins_at_the_project()
    {
        var builder = Builder();
        var kafka = builder
            .AddFlyMQ("kafka")
            .WithDataDirectory("data")
            .WithSetting("storage.sync", "interval")
            .WithSetting("node.rack", "a b")
            .WithSetting("storage.sync", "none")
            .Resource;
        using var app = builder.Build();

        var configuration = await ConfigurationAsync(app, kafka);

        Assert.Equal(["--storage.sync=none", "--node.rack=a b"], configuration.Arguments.Skip(1).Select(a => a.Value));
        Assert.Contains(
            new("FLYMQ_DATA_DIR", Path.Combine(_project.FullName, "data")),
            configuration.EnvironmentVariables
        );
        Assert.True(kafka.AdminPasswordParameter is { Name: "kafka-password", Secret: true });
    }

    [Fact]
    public async Task A_run_removes_the_temporary_data_of_ended_runs_only()
    {
        async Task<(DistributedApplication App, string File)> RunAsync()
        {
            var builder = Builder();
            var kafka = builder.AddFlyMQ("kafka").Resource;
            var app = builder.Build();
            var folder = (await ConfigurationAsync(app, kafka)).EnvironmentVariables.ToDictionary()["FLYMQ_DATA_DIR"];
            var file = Path.Combine(Directory.CreateDirectory(folder).FullName, "records");
            await File.WriteAllTextAsync(file, "");
            return (app, file);
        }

        var (running, ended) = (await RunAsync(), await RunAsync());
        using var first = running.App;
        ended.App.Dispose();
        var next = await RunAsync();
        using var last = next.App;

        Assert.Equal(
            new[] { running.File, next.File }.Order(),
            Directory.GetFiles(_project.FullName, "records", SearchOption.AllDirectories).Order()
        );
    }

    [Fact]
    public void A_published_application_asks_for_a_connection_string_and_has_no_broker()
    {
        var builder = Builder("--operation", "publish");

        var kafka = builder.AddFlyMQ("kafka").WithDataDirectory("data").Resource;

        var parameter = Assert.IsAssignableFrom<ParameterResource>(Assert.Single(builder.Resources));
        Assert.Equal("kafka", parameter.Name);
        Assert.Equal("{kafka.connectionString}", kafka.ConnectionStringExpression.ValueExpression);
        Assert.Empty(((IResourceWithConnectionString)kafka).GetConnectionProperties());
    }

    private IDistributedApplicationBuilder Builder(params string[] arguments) =>
        DistributedApplication.CreateBuilder(
            new DistributedApplicationOptions
            {
                Args = [.. arguments, $"--Aspire:Store:Path={_project.FullName}"],
                ProjectDirectory = _project.FullName,
                DisableDashboard = true,
            }
        );

    /// <summary>Allocates ports as the orchestrator does: the proxy's from 5000 on, and the program's from 6000 on.</summary>
    private static async Task<IExecutionConfigurationResult> ConfigurationAsync(
        DistributedApplication app,
        IResource resource
    )
    {
        foreach (var (index, endpoint) in resource.Annotations.OfType<EndpointAnnotation>().Index())
        {
            endpoint.AllocatedEndpoint = new(
                endpoint,
                "localhost",
                5000 + index,
                targetPortExpression: $"{6000 + index}"
            );
        }

        var result = await ExecutionConfigurationBuilder
            .Create(resource)
            .WithArgumentsConfig()
            .WithEnvironmentVariablesConfig()
            .BuildAsync(app.Services.GetRequiredService<DistributedApplicationExecutionContext>());
        Assert.Null(result.Exception);
        return result;
    }
}
