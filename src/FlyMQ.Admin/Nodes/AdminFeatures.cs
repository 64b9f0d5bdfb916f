using FlyMQ.Broker.Tiering;
using FlyMQ.Mirroring;
using FlyMQ.ShareGroups;

namespace FlyMQ.Admin.Nodes;

/// <summary>The features of this node that the admin API has routes for.</summary>
public sealed record AdminFeatures(ShareServices Sharing, TieringFeature Tiering, MirrorsFeature Mirrors);
