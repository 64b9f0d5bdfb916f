using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.KafkaJs;

[Client(ClientColumns.KafkaJs)]
[Trait("long", "clients")]
public sealed class KafkaJsTransactions : TransactionScenarios;
