using System.Runtime.CompilerServices;
using FlyMQ.Server.Health;
using FlyMQ.Server.Options;
using FlyMQ.Server.Running;

// Released versions have these public types in this assembly. Programs that were compiled against one find them here.
[assembly: TypeForwardedTo(typeof(AdminOptions))]
[assembly: TypeForwardedTo(typeof(AdvertisedAddress))]
[assembly: TypeForwardedTo(typeof(BoundListener))]
[assembly: TypeForwardedTo(typeof(BrokerOptions))]
[assembly: TypeForwardedTo(typeof(ClientMetricsOptions))]
[assembly: TypeForwardedTo(typeof(HealthOptions))]
[assembly: TypeForwardedTo(typeof(IRunningBroker))]
[assembly: TypeForwardedTo(typeof(ListenAddress))]
[assembly: TypeForwardedTo(typeof(ListenerOptions))]
[assembly: TypeForwardedTo(typeof(LogFormat))]
[assembly: TypeForwardedTo(typeof(LoggingOptions))]
[assembly: TypeForwardedTo(typeof(MetricsOptions))]
[assembly: TypeForwardedTo(typeof(NodeOptions))]
[assembly: TypeForwardedTo(typeof(OtlpCompression))]
[assembly: TypeForwardedTo(typeof(OtlpConnection))]
[assembly: TypeForwardedTo(typeof(OtlpEndpoint))]
[assembly: TypeForwardedTo(typeof(OtlpMetricsOptions))]
[assembly: TypeForwardedTo(typeof(OtlpProtocol))]
[assembly: TypeForwardedTo(typeof(ServingFacts))]
[assembly: TypeForwardedTo(typeof(ShutdownOptions))]
[assembly: TypeForwardedTo(typeof(StartException))]
[assembly: TypeForwardedTo(typeof(TracingOptions))]
