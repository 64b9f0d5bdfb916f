using System.Net.Sockets;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Actors;

/// <summary>Asks until there is an answer, over the connection it has or a new one. Not thread-safe.</summary>
internal sealed class PatientClient(Load load, string clientId) : IDisposable
{
    private readonly Connections _connections = new(load, clientId);

    /// <param name="ask">Null when it has to be asked again.</param>
    /// <param name="partition">In a cluster its leader is asked, as long as its topic is there. Null for any node.</param>
    public async Task<T> AskAsync<T>(Func<BrokerConnection, Task<T?>> ask, PartitionLedger? partition = null)
        where T : struct
    {
        while (true)
        {
            if (load.Context.IsCluster && partition is { IsOver: true })
            {
                return default;
            }

            if (await _connections.ToAsync(partition?.Leader(byName: true) ?? load.AnyNode(Random.Shared)) is not { } connection)
            {
                continue;
            }

            try
            {
                if (await ask(connection) is { } answer)
                {
                    return answer;
                }

                await Task.Delay(50);
                continue;
            }
            catch (Exception gone) when (gone is IOException or SocketException)
            {
                // The broker ended.
            }
            catch (UnansweredException unanswered)
            {
                load.Report(Wrong.Unanswered, "an answer", unanswered.Message);
            }

            _connections.Drop(connection);
        }
    }

    public void Dispose() => _connections.Dispose();
}
