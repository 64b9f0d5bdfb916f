using System.Text;
using FlyMQ.Hosting.Options;

namespace FlyMQ.Registry.Tests;

/// <summary>Configurations are only loaded here. No port is bound.</summary>
public sealed class ListenerOptionsTests
{
    private static EffectiveConfig Load(string settings, string? file = null, string? variable = null) =>
        OptionsLoader.Load(
            settings
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(one => one.Split('=', 2))
                .Select(one => KeyValuePair.Create(one[0], one[1])),
            variable is null ? [] : [KeyValuePair.Create("FLYMQ_SCHEMAS_LISTEN", variable)],
            file is null ? null : new ConfigFile("flymq.json", Encoding.UTF8.GetBytes(file.Replace('\'', '"')))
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

    [Theory]
    [InlineData("health.listen=localhost:8081", "{'schemas':{'listen':'*:8081'}}", null)]
    [InlineData("", "{'health':{'listen':'localhost:8081'}}", "*:8081")]
    public void The_address_that_the_image_or_the_chart_gives_it_yields_too(
        string flags,
        string file,
        string? variable
    ) => Assert.False(Load(flags, file, variable).Options!.Schemas.Enabled);

    [Theory]
    [InlineData("schemas.listen=*:8082 health.listen=localhost:8082", null, null)]
    [InlineData("schemas.listen=*:8081 health.listen=localhost:8081", null, null)]
    [InlineData("health.listen=localhost:8081", null, "localhost:8081")]
    [InlineData("", "{'schemas':{'listen':'*:8081'},'health':{'listen':'localhost:8081'}}", null)]
    public void A_port_that_the_operator_gives_twice_is_a_mistake(string flags, string? file, string? variable) =>
        Assert.Contains(
            "are both on port 808",
            $"{Assert.Single(Load(flags, file, variable).Problems)}",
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
