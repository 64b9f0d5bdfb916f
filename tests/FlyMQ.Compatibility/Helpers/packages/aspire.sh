set -euo pipefail
source /opt/test/prelude.sh

version_of() { grep -oP "Include=\"$1\" Version=\"\K[^\"]+" /srv/Directory.Packages.props; }
dotnet nuget add source /srv/dist --configfile /nuget.config
mkdir -p /tmp/{Shop,AppHost} && cd /tmp/AppHost
properties='<OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings>'
cat > AppHost.csproj << END
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>$properties<UserSecretsId>shop</UserSecretsId></PropertyGroup>
  <ItemGroup><PackageReference Include="Aspire.Hosting.AppHost;Aspire.Hosting.Dotnet" Version="$(version_of Aspire.Hosting)" /></ItemGroup>
</Project>
END
cat > AppHost.cs << 'END'
using Microsoft.Extensions.Hosting;

var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { Args = args, EnableResourceLogging = true });
var kafka = builder.AddFlyMQ("kafka").WithEnvironment("FLYMQ_CONFIG", "own.json");
var kept = builder.AddFlyMQ("kept", port: 9192).WithDataDirectory("data").WithSetting("node.id", "7");
builder.AddDotnetProject("shop", "../Shop/Shop.csproj").WithReference(kafka).WaitFor(kafka).WithReference(kept).WaitFor(kept);
var app = builder.Build();
if (builder.ExecutionContext.IsPublishMode)
{
    app.Run();
    return;
}

await app.StartAsync();
var run = $"/tmp/{builder.Configuration["RUN"]}";
foreach (var broker in new[] { kafka.Resource, kept.Resource })
{
    var name = broker.Name;
    File.WriteAllText($"{run}.{name}-password", await broker.AdminPasswordParameter.GetValueAsync(default));
    var shown = (await app.ResourceNotifications.WaitForResourceHealthyAsync(name)).Snapshot;
    File.WriteAllText($"{run}.{name}", shown.Urls.Single(url => url.DisplayProperties.DisplayName == "Console").Url);
}

while (!File.Exists($"{run}.restart"))
{
    await Task.Delay(100);
}

await app.ResourceCommands.ExecuteCommandAsync(kafka.Resource, KnownResourceCommands.RestartCommand);
await app.WaitForShutdownAsync();
END
echo '{ "node": { "id": 5 } }' > own.json
mkdir /etc/flymq && echo 'An installed broker has this file.' > /etc/flymq/flymq.json
cat > ../Shop/Shop.csproj << END
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>$properties</PropertyGroup>
  <ItemGroup><PackageReference Include="Confluent.Kafka" Version="$(version_of Confluent.Kafka)" /></ItemGroup>
</Project>
END
cat > ../Shop/Shop.cs << 'END'
using Confluent.Kafka;

// Writes the name of the run to each broker, and reports all that the broker has.
var configuration = Host.CreateApplicationBuilder().Configuration;
var run = configuration["RUN"];
var report = new List<string>();
foreach (var name in new[] { "kafka", "kept" })
{
    var servers = configuration.GetConnectionString(name);
    File.WriteAllText($"/tmp/{run}.{name}-servers", servers);
    File.WriteAllText($"/tmp/{run}.{name}-registry", configuration[$"{name}_SCHEMAREGISTRYURL"]);
    using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = servers }).Build();
    var trace = new Headers { { "traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"u8.ToArray() } };
    await producer.ProduceAsync("greetings", new() { Value = run, Headers = trace });

    var reading = new ConsumerConfig { BootstrapServers = servers, GroupId = run, AutoOffsetReset = AutoOffsetReset.Earliest };
    using var consumer = new ConsumerBuilder<Ignore, string>(reading).Build();
    consumer.Subscribe("greetings");
    report.Add($"{name}:");
    while (report[^1] != run)
    {
        report.Add(consumer.Consume().Message.Value);
    }

    consumer.Close();
}

File.WriteAllText($"/tmp/{run}.report", string.Join(' ', report));
END
export ASPIRE_CLI_TELEMETRY_OPTOUT=true
manual 'dotnet add package FlyMQ.Aspire.Hosting' > /tmp/add.log
dotnet build -p:RunAnalyzers=false --disable-build-servers > /tmp/build.log
export SSL_CERT_DIR=$HOME/.aspnet/dev-certs/trust:/usr/lib/ssl/certs
dotnet dev-certs https --trust > /tmp/certificate.log
export ASPIRE_VERSION_CHECK_DISABLED=true ASPIRE_DASHBOARD_TELEMETRY_OPTOUT=true DOTNET_ENVIRONMENT=Development
rm -f /usr/bin/docker /usr/bin/podman

eventually() {
  for _ in {1..400}; do
    if "$@"; then return; fi
    sleep 1
  done
  return 1
}
# Prints the rows of a query to the dashboard's database. Its HTTP API has no metrics.
dashboard() {
  python3 -c 'import sqlite3, sys
for row in sqlite3.connect(sys.argv[1]).execute(sys.argv[2]): print(*row)' "$(find "/tmp/dashboard-$RUN" -name '*.db')" "$1"
}
# Runs the app host under the name $1, and requires that the shop reports $2. Further arguments are variables for the app host.
run() {
  export RUN=$1
  env "${@:3}" ASPIRE_DASHBOARD_DATA_DIRECTORY="/tmp/dashboard-$RUN" bin/Debug/net11.0/AppHost > "/tmp/$RUN.log" 2>&1 &
  local host=$! console password
  eventually test -s "/tmp/$RUN.report"
  prints "$2" cat "/tmp/$RUN.report"
  prints '[{"id":7,"name":"localhost:9192"}]' jq -c .brokers <(kcat -LJ -b localhost:9192)

  eventually prints $'kafka\nkept' dashboard "select resource_name from telemetry_spans join telemetry_resources using (resource_id)
    where name = 'flymq.produce' and trace_id = '0af7651916cd43dd8448eb211c80319c' order by 1"
  eventually prints 'greetings 1' dashboard "select attribute_value, cast(max(coalesce(integer_value, double_value)) as integer) from telemetry_metric_points
    join telemetry_metric_dimension_attributes using (dimension_id) join telemetry_metric_dimensions using (dimension_id)
    join telemetry_metric_instruments using (instrument_id) join telemetry_resources using (resource_id)
    where resource_name = 'kafka' and instrument_name = 'flymq_messages_produced_total' and attribute_value = 'greetings'"

  for name in kafka kept; do
    eventually test -s "/tmp/$RUN.$name"
    console=$(< "/tmp/$RUN.$name")
    password=$(< "/tmp/$RUN.$name-password")
    [[ $(curl --silent --fail "$console") == *'<title>FlyMQ'* ]]
    [[ $(curl --silent --fail --user "admin:$password" "${console%/}/api/v1/topics") == *'"greetings"'* ]]
    prints '[]' curl --silent --fail "$(< "/tmp/$RUN.$name-registry")/subjects"
  done

  touch "/tmp/$RUN.restart"
  eventually prints 2 grep -c 'FlyMQ .*, node 5$' "/tmp/$RUN.log"
  prints "$RUN" kcat -C -m 60 -b "$(< "/tmp/$RUN.kafka-servers")" -t greetings -eq

  kill $host
  wait $host
  eventually fails_with '' pgrep -f 'flymq[.]dll'
}

run first 'kafka: first kept: first' ASPNETCORE_URLS=https://localhost:17000 \
  ASPIRE_DASHBOARD_OTLP_ENDPOINT_URL=https://localhost:17001 ASPIRE_RESOURCE_SERVICE_ENDPOINT_URL=https://localhost:17002
run second 'kafka: second kept: first second' ASPNETCORE_URLS=http://localhost:18000 ASPIRE_ALLOW_UNSECURED_TRANSPORT=true \
  ASPIRE_DASHBOARD_OTLP_HTTP_ENDPOINT_URL=http://localhost:18001 ASPIRE_RESOURCE_SERVICE_ENDPOINT_URL=http://localhost:18002
[ "$(find obj -type d -name kafka | wc -l)" = 1 ]

bin/Debug/net11.0/AppHost --operation publish --publisher manifest --output-path /tmp/manifest.json > /tmp/publish.log
prints '{"kafka":"parameter.v0","kept":"parameter.v0","shop":"project.v0"}' jq -c '.resources | map_values(.type)' /tmp/manifest.json
prints '{kafka.connectionString} {kafka.value}' jq -r '.resources | "\(.shop.env.ConnectionStrings__kafka) \(.kafka.connectionString)"' /tmp/manifest.json
