namespace FlyMQ.Security;

/// <summary>The sender of a request, as Kafka writes it: <c>User:alice</c>. Names are case-sensitive.</summary>
public sealed record Principal(string Type, string Name)
{
    public const string UserType = "User";

    /// <summary>A client that did not authenticate, on a listener that does not ask for it.</summary>
    public static Principal Anonymous { get; } = User("ANONYMOUS");

    public static Principal User(string name) => new(UserType, name);

    /// <summary>Reads what <see cref="ToString"/> writes. The type ends at the first colon; a text without one has no type, and matches no client.</summary>
    public static Principal Parse(string text)
    {
        var colon = text.IndexOf(':');
        return colon < 0 ? new Principal("", text) : new Principal(text[..colon], text[(colon + 1)..]);
    }

    public override string ToString() => Type + ":" + Name;
}
