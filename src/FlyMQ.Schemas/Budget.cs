using System.Runtime.CompilerServices;
using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Schemas;

/// <summary>
/// The work that one parse or one comparison may do. A step stands for about a microsecond, or 32 bytes of memory. It
/// counts no time, so every node gives the same answer. Used by one thread.
/// </summary>
public sealed class Budget : IWireLimits
{
    /// <summary>A schema with its references may have so many words, numbers and brackets.</summary>
    public const int MaxTokens = 250_000;

    private const int Steps = 2_000_000,
        StepsOfToken = 4,
        CharsOfStep = 16;

    private readonly string _refusal;
    private readonly int _maxTokens;
    private long _left = Steps;
    private int _tokens;

    private Budget(string refusal, int maxTokens) => (_refusal, _maxTokens) = (refusal, maxTokens);

    public long Spent => Steps - _left;

    public static Budget ToParse(int maxTokens = MaxTokens) => new("The schema is too complex to be read.", maxTokens);

    public static Budget ToCompare() => new("The schemas are too complex to be compared.", maxTokens: 0);

    /// <summary>Every recursion calls this, because a stack overflow cannot be caught.</summary>
    public void Spend(int steps = 1)
    {
        if ((_left -= steps) < 0 || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw Exhausted();
        }
    }

    /// <summary>Pays for a text that is built, hashed or compared.</summary>
    public string Spend(string text)
    {
        Spend(1 + (text.Length / CharsOfStep));
        return text;
    }

    public void SpendToken()
    {
        if (++_tokens > _maxTokens)
        {
            throw SchemaException.TooLarge($"The schema and its references have more than {_maxTokens} tokens.");
        }

        Spend(StepsOfToken);
    }

    public SchemaException Exhausted() => SchemaException.TooLarge(_refusal);

    void IWireLimits.SpendOnTag() => Spend(2);

    void IWireLimits.EnterGroup(int depth) => SchemaLimits.RequireDepth(depth);
}
