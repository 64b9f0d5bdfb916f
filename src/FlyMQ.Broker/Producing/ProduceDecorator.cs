using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Topics;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Producing;

/// <summary>Returns the handler that takes the place of the broker's own. Called once, when the broker is built.</summary>
public delegate IPipelinedApiHandler<ProduceRequest, ProduceResponse> ProduceDecorator(
    IPipelinedApiHandler<ProduceRequest, ProduceResponse> handler,
    PartitionLookup lookup
);
