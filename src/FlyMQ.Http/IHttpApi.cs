using System.Net;
using FlyMQ.Broker.Requests;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Http;

/// <summary>What a listener serves: the admin API, or the schema registry.</summary>
public interface IHttpApi
{
    /// <summary>One more connection closes the least useful one.</summary>
    int MaxConnections { get; }

    /// <summary>The longest first line of a request.</summary>
    int MaxRequestLineBytes { get; }

    AdminCounts Counts { get; }

    IListenerEvents Events { get; }

    /// <summary>Makes the client of a new connection.</summary>
    AdminClient NewClient(IPEndPoint remote);

    /// <summary>Never throws. The request's features have its <see cref="AdminConnection"/>.</summary>
    Task AnswerAsync(HttpContext context);
}

/// <summary>The log lines of a listener, in the words of what it serves.</summary>
public interface IListenerEvents
{
    void Listening(string address);

    void NotListening(string address, string reason);

    /// <summary>Other machines reach it without TLS.</summary>
    void Readable(string address);

    void CannotAccept(string reason);

    void NotStarted(Exception exception);
}
