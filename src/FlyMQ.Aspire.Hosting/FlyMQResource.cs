namespace Aspire.Hosting.ApplicationModel;

/// <summary>A FlyMQ broker that runs as a process beside the app host.</summary>
public sealed class FlyMQResource : ExecutableResource, IResourceWithConnectionString
{
    internal const string KafkaEndpointName = "tcp";
    internal const string ConsoleEndpointName = "console";
    internal const string HealthEndpointName = "health";
    internal const string SchemaRegistryEndpointName = "schemas";

    internal FlyMQResource(string name, string workingDirectory, ParameterResource adminPassword)
        : base(name, "dotnet", workingDirectory)
    {
        AdminPasswordParameter = adminPassword;
        PrimaryEndpoint = new(this, KafkaEndpointName);
        ConsoleEndpoint = new(this, ConsoleEndpointName);
        SchemaRegistryEndpoint = new(this, SchemaRegistryEndpointName);
    }

    /// <summary>The endpoint of Kafka's clients. It asks for no password.</summary>
    public EndpointReference PrimaryEndpoint { get; }

    /// <summary>The host of <see cref="PrimaryEndpoint"/>. A published application has only the connection string.</summary>
    public EndpointReferenceExpression Host => PrimaryEndpoint.Property(EndpointProperty.Host);

    /// <summary>The port of <see cref="PrimaryEndpoint"/>. A published application has only the connection string.</summary>
    public EndpointReferenceExpression Port => PrimaryEndpoint.Property(EndpointProperty.Port);

    /// <summary>The endpoint of the console and of the admin API.</summary>
    public EndpointReference ConsoleEndpoint { get; }

    /// <summary>The endpoint of the schema registry. It asks for no password. A published application does not have it.</summary>
    public EndpointReference SchemaRegistryEndpoint { get; }

    /// <summary>The password of the user <c>admin</c>, for the console and the admin API.</summary>
    public ParameterResource AdminPasswordParameter { get; }

    /// <summary>The clients' bootstrap servers, as <c>host:port</c>.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        Deployed?.ConnectionStringExpression
        ?? ReferenceExpression.Create($"{PrimaryEndpoint.Property(EndpointProperty.HostAndPort)}");

    /// <summary>The connection string that takes the broker's place in a published application.</summary>
    internal IResourceWithConnectionString? Deployed { get; init; }

    /// <summary>A full path, or null for data that lasts for one run.</summary>
    internal string? DataDirectory { get; set; }

    internal Dictionary<string, string> Settings { get; } = new(StringComparer.Ordinal);

    IEnumerable<KeyValuePair<string, ReferenceExpression>> IResourceWithConnectionString.GetConnectionProperties() =>
        Deployed is null
            ?
            [
                new("Host", ReferenceExpression.Create($"{Host}")),
                new("Port", ReferenceExpression.Create($"{Port}")),
                new("SchemaRegistryUrl", ReferenceExpression.Create($"{SchemaRegistryEndpoint}")),
            ]
            : [];
}
