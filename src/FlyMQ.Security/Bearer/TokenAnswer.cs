namespace FlyMQ.Security.Bearer;

/// <summary>The answer to a token.</summary>
/// <param name="User">Null if the token is not accepted.</param>
/// <param name="Lifetime">How long the token is good for.</param>
/// <param name="LacksKeys">The token could not be checked, because the issuer's keys cannot be read. The client may try again.</param>
public readonly record struct TokenAnswer(string? User, TimeSpan Lifetime, bool LacksKeys = false)
{
    /// <summary>The reason why the token is not accepted, for the operator; null if it is accepted.</summary>
    public string? Refusal { get; init; }

    /// <summary>The user that a refused token names. Nothing proves this name.</summary>
    public string? ClaimedUser { get; init; }
}
