namespace FlyMQ.Security.Bearer;

/// <summary>The answer to a token.</summary>
/// <param name="User">Null if the token is not accepted.</param>
/// <param name="Lifetime">How long the token is good for.</param>
/// <param name="LacksKeys">The token could not be checked, because the issuer's keys have never been read.</param>
public readonly record struct TokenAnswer(string? User, TimeSpan Lifetime, bool LacksKeys = false);
