using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.Results;

namespace FlyMQ.Compatibility.Scenarios;

/// <summary>Creates the client of a column by its name.</summary>
internal static class ClientFactory
{
    /// <summary>Skips the test, with what to install, where the client cannot run.</summary>
    public static void Require(string name)
    {
        switch (name)
        {
            case ClientColumns.KafkaJs:
                KafkaJsHelper.Require();
                break;
            case ClientColumns.KafkaPython:
                KafkaPythonHelper.Require();
                break;
            case ClientColumns.JavaClient:
                JavaHelper.Require();
                break;
        }
    }

    public static IKafkaClient Open(string name, BrokerProcess broker) => Open(name, broker.Address);

    public static IKafkaClient Open(string name, string bootstrap) => name switch
    {
        ClientColumns.Confluent => new ConfluentClient(bootstrap),
        ClientColumns.KafkaJs => new HelperClient(bootstrap, KafkaJsHelper.Start),
        ClientColumns.KafkaPython => new HelperClient(bootstrap, KafkaPythonHelper.Start),
        ClientColumns.JavaClient => new HelperClient(bootstrap, JavaHelper.Start),
        _ => throw new ArgumentException($"no client is called {name}", nameof(name)),
    };
}
