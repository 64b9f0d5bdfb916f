namespace FlyMQ.Observability.Otlp;

/// <summary>The differences between the requests of traces and those of metrics.</summary>
/// <param name="Items">The name of what a request carries, for messages.</param>
/// <param name="GrpcMethod">The path of the gRPC method.</param>
/// <param name="Levels">For each level of nested messages, the numbers of the fields that lead to the items.</param>
internal sealed record OtlpSignal(string Items, string GrpcMethod, int[][] Levels)
{
    /// <summary>The levels are resources, scopes and spans.</summary>
    public static OtlpSignal Traces { get; } =
        new(
            "spans",
            "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
            [
                [1],
                [2],
                [2],
            ]
        );

    /// <summary>The levels are resources, scopes, metrics, a metric's data of one of five types, and points.</summary>
    public static OtlpSignal Metrics { get; } =
        new(
            "points",
            "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export",
            [
                [1],
                [2],
                [2],
                [5, 7, 9, 10, 11],
                [1],
            ]
        );
}
