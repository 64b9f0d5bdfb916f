using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.JavaClient;

[Client(ClientColumns.JavaClient)]
[Trait("long", "clients")]
public sealed class JavaClientTransactions : TransactionScenarios;
