# shellcheck shell=bash
set -euo pipefail
# shellcheck source=/dev/null
source /opt/test/prelude.sh

dotnet nuget add source /srv/dist --configfile /nuget.config
mkdir /tmp/Worker && cd /tmp/Worker
dotnet new console --no-restore && cp /opt/blocks/Worker.cs Program.cs
manual 'dotnet add package FlyMQ.Queues'
dotnet publish -o /tmp/worker -warnaserror
grep -q Snappier ~/.nuget/packages/flymq.queues/*/THIRD-PARTY-NOTICES

# Both packages carry some of the same assemblies, which a publish must not take for a conflict.
mkdir /tmp/Shop && cd /tmp/Shop
dotnet new console --no-restore
dotnet add package Confluent.Kafka --no-restore \
  --version "$(grep -oP 'Include="Confluent.Kafka" Version="\K[^"]+' /srv/Directory.Packages.props)"
for package in FlyMQ.Queues FlyMQ.Testing; do dotnet add package "$package"; done
cat > Program.cs << 'END'
using System.Diagnostics;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Queues;
using FlyMQ.Testing;

await using var broker = await FlyMQBroker.StartAsync();
var config = new ProducerConfig { BootstrapServers = broker.BootstrapServers, CompressionType = CompressionType.Zstd };
using var producer = new ProducerBuilder<Null, string>(config).Build();
using var admin = new DependentAdminClientBuilder(producer.Handle).Build();
var earliest = new ConfigEntry { Name = "share.auto.offset.reset", Value = "earliest", IncrementalOperation = AlterConfigOpType.Set };
await admin.IncrementalAlterConfigsAsync(new() { [new() { Type = ResourceType.Group, Name = "squares" }] = [earliest] });
foreach (var value in new[] { "3", "x", new string('0', 1000) + "4", "stop", "left" })
{
    await producer.ProduceAsync("jobs", new() { Value = value });
}

await Process.Start("/tmp/worker/Worker", broker.BootstrapServers).WaitForExitAsync();
await using var queue = await QueueConsumer.ConnectAsync(
    new() { BootstrapServers = broker.BootstrapServers, Group = "squares", Topics = { "jobs" } });
var job = await queue.ReadAllAsync().FirstAsync();
Console.WriteLine($"{job.ValueText} {await job.AcceptAsync()}");
END
dotnet publish -o /tmp/shop -warnaserror
prints $'9\n16\nleft True' timeout 120 /tmp/shop/Shop
