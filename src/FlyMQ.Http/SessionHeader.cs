namespace FlyMQ.Http;

/// <summary>The header with the token of a console's session. A request that has it gets in by that session or not at all.</summary>
public static class SessionHeader
{
    public const string Name = "FlyMQ-Session";
}
