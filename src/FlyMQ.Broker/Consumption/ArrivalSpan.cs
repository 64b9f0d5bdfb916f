namespace FlyMQ.Broker.Consumption;

/// <summary>Records that follow each other in a partition. They begin where the span before ends.</summary>
/// <param name="End">The offset after the last one.</param>
/// <param name="FirstMs">When the first one arrived, in ms since 1970.</param>
/// <param name="LastMs">When the last one arrived.</param>
internal readonly record struct ArrivalSpan(long End, long FirstMs, long LastMs);
