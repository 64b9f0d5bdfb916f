using System.Diagnostics;

namespace FlyMQ.Http;

/// <summary>Counts the requests that Kestrel rejects. They never reach <c>AdminApi</c>, and Kestrel tells of them only through its diagnostic events.</summary>
internal sealed class RejectedRequests(AdminCounts counts) : IObserver<KeyValuePair<string, object?>>
{
    private const string EventName = "Microsoft.AspNetCore.Server.Kestrel.BadRequest";

    /// <summary>The subscription ends with the listener.</summary>
    public void Observe(DiagnosticListener listener) => listener.Subscribe(this, name => name == EventName);

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Key == EventName)
        {
            counts.CountMalformed();
        }
    }

    public void OnCompleted()
    {
    }

    // A DiagnosticListener never calls it.
    public void OnError(Exception error) => throw new InvalidOperationException("Kestrel's diagnostic events have failed.", error);
}
