namespace FlyMQ.Schemas.Values;

/// <summary>A key or a value does not fit its schema, or is past a limit. The message names the place.</summary>
public sealed class ValueException(string message) : Exception(message);
