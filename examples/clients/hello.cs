#:package Confluent.Kafka@2.16.0
#:property PublishAot=false
using Confluent.Kafka;

var servers = args is [var given] ? given : "localhost:9092";

var writing = new ProducerConfig { BootstrapServers = servers, EnableIdempotence = true };
using var producer = new ProducerBuilder<string, string>(writing).Build();
var written = await producer.ProduceAsync("hello-csharp", new() { Key = "world", Value = "hello from csharp" });
Console.WriteLine($"written at offset {written.Offset}");

var reading = new ConsumerConfig
{
    BootstrapServers = servers,
    GroupId = "csharp-readers",
    AutoOffsetReset = AutoOffsetReset.Earliest,
};
using var consumer = new ConsumerBuilder<string, string>(reading).Build();
consumer.Subscribe("hello-csharp");
var read = consumer.Consume();
Console.WriteLine($"{read.Message.Key}: {read.Message.Value}");
consumer.Close();
