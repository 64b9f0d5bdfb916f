using FlyMQ.Hosting.Options;

namespace FlyMQ.Registry.Tests;

/// <summary>Configurations are only loaded here. No port is bound.</summary>
public sealed class ListenerOptionsTests
{
    private static EffectiveConfig Load(string settings) =>
        OptionsLoader.Load(
            settings
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(one => one.Split('=', 2))
                .Select(one => KeyValuePair.Create(one[0], one[1])),
            [],
            file: null
        );

    [Theory]
    [InlineData("", true, false)]
    [InlineData("security.protocols=clients=SASL_PLAINTEXT", false, false)]
    [InlineData("schemas.listen=*:8081", false, false)]
    [InlineData("schemas.listen=*:8081 security.allow_anonymous=true", true, true)]
    public void Clients_without_a_password_get_in_where_they_would_on_a_listener_of_Kafka(
        string settings,
        bool admits,
        bool warns
    )
    {
        var options = Load(settings).Options!;

        Assert.Equal(admits, options.Schemas.AdmitsAnonymous);
        Assert.Equal(
            warns,
            AccessWarnings
                .Of(options)
                .Any(warning => warning.StartsWith("The schema registry", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData("listeners=clients=localhost:8081", "the listener clients")]
    [InlineData("admin.listen=localhost:8081", "admin.listen")]
    [InlineData("schemas.listen=*:8081 health.listen=localhost:8081", "health.listen")]
    public void The_registry_leaves_its_default_port_to_a_setting(string setting, string user)
    {
        var loaded = Load(setting);

        Assert.False(loaded.Options!.Schemas.Enabled);
        Assert.Equal(
            $"The schema registry is off, because {user} has its port 8081. Give it another one with schemas.listen.",
            Assert.Single(loaded.Warnings)
        );
        Assert.Contains(
            "are both on port 8081",
            $"{Assert.Single(Load($"{setting} schemas.enabled=true").Problems)}",
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Another_port_that_is_given_twice_is_a_mistake() =>
        Assert.Contains(
            "are both on port 8082",
            $"{Assert.Single(Load("schemas.listen=*:8082 health.listen=localhost:8082").Problems)}",
            StringComparison.Ordinal
        );

    [Fact]
    public void Https_needs_a_certificate() =>
        Assert.Contains(
            "needs a certificate",
            $"{Assert.Single(Load("schemas.tls=true").Problems)}",
            StringComparison.Ordinal
        );
}
