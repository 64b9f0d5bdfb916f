using Aspire.Hosting.ApplicationModel;
using FlyMQ.Aspire.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Aspire.Hosting;

/// <summary>Adds FlyMQ to an Aspire app host.</summary>
public static class FlyMQBuilderExtensions
{
    // The package's targets file copies the broker there.
    private static readonly string BrokerFolder = Path.Combine(AppContext.BaseDirectory, "flymq-broker");

    /// <summary>Adds a broker on loopback, which starts empty in each run of the app host.</summary>
    /// <remarks>A published application has no broker. It asks for the connection string <paramref name="name"/> instead.</remarks>
    /// <param name="builder">The app host's builder.</param>
    /// <param name="name">The name of the resource and of its connection string.</param>
    /// <param name="port">The port of Kafka's clients. By default Aspire takes a free one.</param>
    /// <param name="adminPassword">The password of the user <c>admin</c>. By default it is the generated parameter <c>NAME-password</c>.</param>
    /// <returns>The builder of the broker's resource.</returns>
    public static IResourceBuilder<FlyMQResource> AddFlyMQ(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        int? port = null,
        IResourceBuilder<ParameterResource>? adminPassword = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);

        var password = adminPassword?.Resource
            ?? ParameterResourceBuilderExtensions.CreateDefaultPasswordParameter(
                builder,
                $"{name}-password",
                special: false
            );
        var isPublished = builder.ExecutionContext.IsPublishMode;
        var resource = new FlyMQResource(name, builder.AppHostDirectory, password)
        {
            Deployed = isPublished ? builder.AddConnectionString(name).Resource : null,
        };
        builder.Services.TryAddSingleton<TemporaryData>();
        return (isPublished ? builder.CreateResourceBuilder(resource) : builder.AddResource(resource))
            .WithEndpoint(port, name: FlyMQResource.KafkaEndpointName, scheme: "tcp")
            .WithHttpEndpoint(name: FlyMQResource.ConsoleEndpointName)
            .WithHttpEndpoint(name: FlyMQResource.HealthEndpointName)
            .WithHttpEndpoint(name: FlyMQResource.SchemaRegistryEndpointName)
            .WithUrlForEndpoint(FlyMQResource.ConsoleEndpointName, url => url.DisplayText = "Console")
            .WithUrlForEndpoint(FlyMQResource.SchemaRegistryEndpointName, url =>
                url.DisplayLocation = UrlDisplayLocation.DetailsOnly
            )
            .WithUrlForEndpoint(FlyMQResource.HealthEndpointName, url =>
            {
                url.Url = "/health";
                url.DisplayLocation = UrlDisplayLocation.DetailsOnly;
            })
            .WithHttpHealthCheck("/ready", endpointName: FlyMQResource.HealthEndpointName)
            .WithArgs(context => AddArguments(resource, context.Args))
            .WithEnvironment(context => AddVariables(resource, context))
            .WithOtlpExporter();
    }

    /// <summary>Keeps the broker's data in a folder, from one run of the app host to the next.</summary>
    /// <param name="builder">The builder of the broker's resource.</param>
    /// <param name="path">The folder. A relative path begins at the app host's project.</param>
    /// <returns>The same builder.</returns>
    public static IResourceBuilder<FlyMQResource> WithDataDirectory(
        this IResourceBuilder<FlyMQResource> builder,
        string path
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(path);

        builder.Resource.DataDirectory = Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory);
        return builder;
    }

    /// <summary>Sets a key of the broker's configuration. The broker does not start with an unknown key or a bad value.</summary>
    /// <remarks>It becomes a flag, which other users of the machine can see. Pass a secret as a <c>FLYMQ_*</c> variable.</remarks>
    /// <param name="builder">The builder of the broker's resource.</param>
    /// <param name="key">The key, such as <c>storage.sync</c>.</param>
    /// <param name="value">Its value. It replaces an earlier one.</param>
    /// <returns>The same builder.</returns>
    public static IResourceBuilder<FlyMQResource> WithSetting(
        this IResourceBuilder<FlyMQResource> builder,
        string key,
        string value
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(key);
        ArgumentNullException.ThrowIfNull(value);

        builder.Resource.Settings[key] = value;
        return builder;
    }

    private static void AddArguments(FlyMQResource resource, IList<object> arguments)
    {
        arguments.Add(Path.Combine(BrokerFolder, "flymq.dll"));
        foreach (var (key, value) in resource.Settings)
        {
            arguments.Add($"--{key}={value}");
        }
    }

    private static void AddVariables(FlyMQResource resource, EnvironmentCallbackContext context)
    {
        ReferenceExpression Loopback(string endpoint) =>
            ReferenceExpression.Create(
                $"localhost:{resource.GetEndpoint(endpoint).Property(EndpointProperty.TargetPort)}"
            );

        var variables = context.EnvironmentVariables;
        variables["FLYMQ_CONFIG"] = Path.Combine(BrokerFolder, "flymq.json");
        variables["FLYMQ_DATA_DIR"] = resource.DataDirectory
            ?? context.ExecutionContext.Services.GetRequiredService<TemporaryData>().FolderOf(resource.Name);
        variables["FLYMQ_LISTENERS"] = ReferenceExpression.Create(
            $"clients={Loopback(FlyMQResource.KafkaEndpointName)}"
        );
        // Clients go on to the advertised address. That of Aspire's proxy outlasts a restart of the broker.
        variables["FLYMQ_ADVERTISED_LISTENERS"] = ReferenceExpression.Create(
            $"clients={resource.ConnectionStringExpression}"
        );
        variables["FLYMQ_ADMIN_LISTEN"] = Loopback(FlyMQResource.ConsoleEndpointName);
        variables["FLYMQ_HEALTH_LISTEN"] = Loopback(FlyMQResource.HealthEndpointName);
        variables["FLYMQ_SCHEMAS_LISTEN"] = Loopback(FlyMQResource.SchemaRegistryEndpointName);
        variables["FLYMQ_ADMIN_PASSWORD"] = resource.AdminPasswordParameter;
        // Aspire takes each line of standard error for an error.
        variables["FLYMQ_LOGGING_STDOUT"] = "true";
        // Metrics go over OTLP. Prometheus' page would take the same port in every broker.
        variables["FLYMQ_OBSERVABILITY_METRICS_ENABLED"] = "false";
    }
}
