using System.Collections;
using System.Text.Json;
using FlyMQ.Schemas.Values;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Json;

/// <summary>
/// Checks one value against a JSON Schema. The first keyword that it does not fit throws, except within a schema that
/// is only tried, such as a branch. <c>evaluated</c> has a bit for each property or item that a keyword has applied to.
/// It is null unless <c>unevaluatedProperties</c> or <c>unevaluatedItems</c> will ask.
/// </summary>
/// <param name="patterns">Null stands for one that cannot be matched.</param>
internal sealed class JsonValidator(IReadOnlyDictionary<string, ValuePattern?> patterns, ValueWork work)
{
    private const int MaxLevels = 512;

    /// <summary>A match takes a step for so many states of each character.</summary>
    private const int StatesOfStep = 32;

    private int _levels;
    private int _trying;

    public void Check(Subschema schema, JsonElement value) => Fits(schema, value, evaluated: null);

    private static int CountOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.Array ? value.GetArrayLength() : value.GetPropertyCount();

    private bool Fits(Subschema? schema, JsonElement value, BitArray? evaluated)
    {
        if (schema is null)
        {
            return true;
        }

        work.SpendOnScalar(value);
        work.RequireStack();
        if (++_levels > MaxLevels)
        {
            throw work.Refusal($"more than {MaxLevels} schemas apply within each other");
        }

        var rest = value.ValueKind switch
        {
            JsonValueKind.Object => schema.Own?.UnevaluatedProperties,
            JsonValueKind.Array => schema.Own?.UnevaluatedItems,
            _ => null,
        };
        var seen = rest is null ? evaluated : NewBits(CountOf(value));
        var fits = schema.Branches is null
            ? FitsOwn(schema.Own, value, seen) && FitsParts(schema, value, seen) && FitsRest(rest, value, seen)
            : FitsChoice(schema, value, seen);
        if (rest is not null)
        {
            evaluated?.SetAll(true);
        }

        _levels--;
        return fits;
    }

    /// <summary>What a schema has evaluated counts only if the value fits it.</summary>
    private bool Try(Subschema schema, JsonElement value, BitArray? evaluated)
    {
        var seen = evaluated is null ? null : NewBits(evaluated.Length);
        _trying++;
        var fits = Fits(schema, value, seen);
        _trying--;
        if (fits && seen is not null)
        {
            evaluated!.Or(seen);
        }

        return fits;
    }

    private bool FitsParts(Subschema schema, JsonElement value, BitArray? evaluated)
    {
        foreach (var part in schema.Parts)
        {
            if (!Fits(part, value, evaluated))
            {
                return false;
            }
        }

        return true;
    }

    private bool FitsChoice(Subschema choice, JsonElement value, BitArray? evaluated)
    {
        var (branches, fitting) = (choice.Branches!, 0);
        for (var i = 0; i < branches.Count && (fitting == 0 || choice.IsExclusive || evaluated is not null); i++)
        {
            fitting += Try(branches[i], value, evaluated) ? 1 : 0;
        }

        return fitting == 1
            || (fitting > 1 && !choice.IsExclusive)
            || Fail(value, $"fits {fitting} branches of {(choice.IsExclusive ? "oneOf" : "anyOf")}");
    }

    private bool FitsOwn(Keywords? own, JsonElement value, BitArray? evaluated)
    {
        if (own is null)
        {
            return true;
        }

        var type = JsonValues.TypeOf(value);
        return (
                own.Values is null
                || JsonValues.IsAmong(value, own.Values, work)
                || Fail(value, "is none of the listed values")
            )
            && ((own.Types & type) != 0 || FailType(value, own.Types))
            && type switch
            {
                JsonTypes.Integer or JsonTypes.Fraction => FitsNumber(own, value),
                JsonTypes.String => FitsString(own, value),
                JsonTypes.Array => FitsArray(own, value, evaluated),
                JsonTypes.Object => FitsObject(own, value, evaluated),
                _ => true,
            }
            && (own.Not is null || !Try(own.Not, value, evaluated: null) || Fail(value, "fits the schema of \"not\""))
            && (own.If is null || Fits(Try(own.If, value, evaluated) ? own.Then : own.Else, value, evaluated));
    }

    private bool FitsNumber(Keywords own, JsonElement value)
    {
        if (own is { Bounds.Count: 0, MultipleOf: null })
        {
            return true;
        }

        work.Spend(4);
        var number = JsonValues.NumberOf(value);
        return IsWithin(own, Bound.OfNumber, number, value)
            && (
                own.MultipleOf is not { } factor
                || number.IsMultipleOf(factor)
                || ((number.Exact is null || factor.Exact is null) && double.IsInteger(number.Rough / factor.Rough))
                || Fail(value, $"is no multiple of {factor}")
            );
    }

    private bool FitsString(Keywords own, JsonElement value)
    {
        if (own is { Bounds.Count: 0, Pattern: null })
        {
            return true;
        }

        var text = value.GetString()!;
        return IsWithin(own, "Length", text.Length - text.Count(char.IsLowSurrogate), value)
            && (
                own.Pattern is null
                || Matches(own.Pattern, text)
                || Fail(value, $"lacks the pattern {Quote(own.Pattern)}")
            );
    }

    private bool FitsArray(Keywords own, JsonElement array, BitArray? evaluated)
    {
        var (index, contained) = (0, 0);
        var unique = own.HasUniqueItems ? new HashSet<string>(StringComparer.Ordinal) : null;
        foreach (var item in array.EnumerateArray())
        {
            var schema = index < own.PrefixItems.Count ? own.PrefixItems[index] : own.Items;
            work.Enter(index);
            var isContained = own.Contains is not null && Try(own.Contains, item, evaluated: null);
            var fits =
                Fits(schema, item, evaluated: null)
                && (unique?.Add(JsonValues.KeyOf(item, work)) != false || Fail(item, "is not unique"));
            work.Leave();
            if (!fits)
            {
                return false;
            }

            evaluated?[index] |= schema is not null || isContained;
            contained += isContained ? 1 : 0;
            index++;
        }

        return IsWithin(own, "Items", index, array) && IsWithin(own, Bound.OfContains, contained, array);
    }

    private bool FitsObject(Keywords own, JsonElement value, BitArray? evaluated)
    {
        var (index, required) = (0, 0);
        foreach (var member in value.EnumerateObject())
        {
            var name = work.Spend(member.Name);
            work.Enter(name);
            var fits = FitsProperty(own, name, member.Value, out var isEvaluated);
            work.Leave();
            if (!fits || !Fits(own.Dependencies.GetValueOrDefault(name), value, evaluated))
            {
                return false;
            }

            evaluated?[index] |= isEvaluated;
            required += own.Required.Contains(name) ? 1 : 0;
            index++;
        }

        return (required == own.Required.Count || FailRequired(own, value))
            && IsWithin(own, "Properties", index, value);
    }

    private bool FitsProperty(Keywords own, string name, JsonElement value, out bool isEvaluated)
    {
        isEvaluated = own.Properties.TryGetValue(name, out var listed);
        if (
            !Fits(listed, value, evaluated: null)
            || (own.PropertyNames is { } names && !Fits(names, JsonElement.Parse(JsonText.Quoted(name)), null))
        )
        {
            return false;
        }

        foreach (var (pattern, schema) in own.PatternProperties)
        {
            var matches = Matches(pattern, name);
            isEvaluated |= matches;
            if (matches && !Fits(schema, value, evaluated: null))
            {
                return false;
            }
        }

        var other = isEvaluated ? null : own.AdditionalProperties;
        isEvaluated |= other is not null;
        return Fits(other, value, evaluated: null);
    }

    private bool FitsRest(Subschema? rest, JsonElement value, BitArray? evaluated)
    {
        if (rest is null)
        {
            return true;
        }

        var members =
            value.ValueKind == JsonValueKind.Array
                ? value.EnumerateArray().Select((item, index) => (Name: $"{index}", Value: item))
                : value.EnumerateObject().Select(member => (member.Name, member.Value));
        foreach (var (index, (name, member)) in members.Index())
        {
            work.Enter(work.Spend(name));
            var fits = evaluated![index] || Fits(rest, member, evaluated: null);
            work.Leave();
            if (!fits)
            {
                return false;
            }
        }

        return true;
    }

    private bool IsWithin(Keywords own, string measure, int count, JsonElement value) =>
        IsWithin(own, measure, new JsonNumber(count, count), value);

    private bool IsWithin(Keywords own, string measure, JsonNumber number, JsonElement value)
    {
        for (var i = 0; i < own.Bounds.Count; i++)
        {
            if (own.Bounds[i] is var bound && bound.Measure == measure && !bound.Admits(number))
            {
                return Fail(value, $"is past {bound}");
            }
        }

        return true;
    }

    private bool Matches(string pattern, string text)
    {
        var built = patterns[work.Spend(pattern)]
            ?? throw work.Refusal($"the broker cannot match the pattern {Quote(pattern)}");
        work.Spend(4 + ((text.Length + 1L) * (1 + (built.Size / StatesOfStep))));
        return built.IsFoundIn(text);
    }

    private BitArray NewBits(int count)
    {
        work.Spend(1 + (count / 128));
        return new BitArray(count);
    }

    private bool FailType(JsonElement value, JsonTypes types) =>
        _trying == 0 && Fail(value, types == JsonTypes.None ? "is not allowed" : $"is no {KeywordRules.NameOf(types)}");

    private bool FailRequired(Keywords own, JsonElement value)
    {
        if (_trying > 0)
        {
            return false;
        }

        var lacking = own.Required.Except(value.EnumerateObject().Select(member => member.Name)).First();
        throw work.Refusal($"the required property {Quote(lacking)} is missing");
    }

    private bool Fail(JsonElement value, string problem)
    {
        work.Spend(4);
        return _trying > 0 ? false : throw work.Refusal($"{JsonInput.Describe(value)} {problem}");
    }
}
