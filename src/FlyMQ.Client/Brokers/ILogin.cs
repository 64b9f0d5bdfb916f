namespace FlyMQ.Client.Brokers;

/// <summary>A mechanism of SASL with its credentials. Several connections may use it at once.</summary>
public interface ILogin
{
    /// <returns>How long the login holds (KIP-368), in milliseconds. 0 means for ever.</returns>
    /// <exception cref="RefusedException">The login is refused.</exception>
    Task<long> RunAsync(BrokerConnection connection, CancellationToken cancellation);
}
