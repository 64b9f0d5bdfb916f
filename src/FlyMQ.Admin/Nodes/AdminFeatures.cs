using FlyMQ.Broker.Mirroring;
using FlyMQ.Broker.Sharing;
using FlyMQ.Broker.Tiering;

namespace FlyMQ.Admin.Nodes;

/// <summary>The features of this node that the admin API has routes for.</summary>
internal sealed record AdminFeatures(ShareServices Sharing, TieringFeature Tiering, MirrorsFeature Mirrors);
