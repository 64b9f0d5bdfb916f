using System.Globalization;
using System.Net;
using FlyMQ.Broker.Network;
using FlyMQ.Observability.Otlp;
using FlyMQ.Security;
using FlyMQ.Security.Certificates;
using FlyMQ.Storage;

namespace FlyMQ.Hosting.Options;

/// <summary>How a value is written in the configuration file.</summary>
public enum OptionForm
{
    Text,
    Number,
    Boolean,

    /// <summary>An array of numbers; elsewhere <c>1,2,3</c>.</summary>
    Numbers,

    /// <summary>An object of texts; elsewhere <c>name=value,name=value</c>.</summary>
    Map,
}

/// <summary>How a key's value is read from text, written, and described.</summary>
public abstract class OptionType<T>
{
    public abstract OptionForm Form { get; }

    /// <summary>The accepted values, for people: <c>1 to 60000</c>.</summary>
    public abstract string Accepted { get; }

    public abstract bool TryRead(string text, out T value);

    public abstract string Write(T value);

    /// <summary>The part of a text that may be shown, whether the type accepts it or not. A user may have written a secret into the wrong key.</summary>
    public virtual string Shown(string text) => text;

    /// <summary>Separates the items of a list, or of a map's value. A file may have a JSON array instead. Null for a single value.</summary>
    public virtual char? Separator => null;

    /// <summary>The text of one entry of a JSON object.</summary>
    public virtual string Entry(string name, string value) => $"{name}={value}";
}

public static class OptionTypes
{
    public static OptionType<int> Whole(int min, int max = int.MaxValue) => new NumberType<int>(min, max, v => v, null);

    public static OptionType<long> Long(long min, long max = long.MaxValue) => new NumberType<long>(min, max, v => v, null);

    public static OptionType<long> LongOr(long other, string meaning, long min) => new NumberType<long>(min, long.MaxValue, v => v, (other, meaning));

    /// <summary>A number with decimals.</summary>
    public static OptionType<double> Decimal(double min, double max) => new DecimalType(min, max);

    public static OptionType<bool> Boolean { get; } = new BooleanType();

    public static OptionType<string> Text(string accepted, Func<string, bool> holds, char? separator = null) => new TextType(accepted, holds, separator);

    public static OptionType<string?> OptionalText(string accepted, Func<string, bool> holds) => new OptionalTextType(accepted, holds);

    public static OptionType<T> Choice<T>(params (string Name, T Value)[] choices)
        where T : struct, Enum => new ChoiceType<T>(choices);

    /// <summary>Kafka's rules that make a user's name of a certificate's subject.</summary>
    public static OptionType<PrincipalRules> Rules { get; } = new RulesType();

    /// <summary>Some of the given names, as text separated by commas.</summary>
    public static OptionType<IReadOnlyList<string>> Names(IReadOnlyList<string> known) => new NamesType(known);

    /// <summary>Values of a topic's or a group's configuration: the rule is that key's own.</summary>
    public static OptionType<string> Topic(Metadata.Configs.ConfigKey key) => new TopicType(key);

    public static OptionType<ListenAddress> Listen { get; } = new ListenType();

    /// <summary>Ends of buckets, in seconds.</summary>
    public static OptionType<LatencyBuckets> Buckets { get; } = new BucketsType();

    public static OptionType<IReadOnlyDictionary<string, ListenAddress>> Listeners { get; } =
        new MapType<ListenAddress>(ListenAddress.AcceptedForms, "address", ListenAddress.TryParse, a => a.ToString());

    /// <summary>Kafka's kinds of listeners, by the listener's name.</summary>
    public static OptionType<IReadOnlyDictionary<string, SecurityProtocol>> ListenerKinds { get; } =
        new MapType<SecurityProtocol>(string.Join(" or ", Enum.GetValues<SecurityProtocol>().Select(p => p.Text)), "kind", TryParseProtocol, p => p.Text);

    /// <summary>Names with texts. In a text, what would end one is percent-encoded: a comma is <c>%2C</c>, a percent sign <c>%25</c>.</summary>
    public static OptionType<IReadOnlyDictionary<string, string>> Texts(string accepted, Func<string, string, bool> holds, char? separator = null) => new TextsType(accepted, holds, separator);

    public static OptionType<OtlpEndpoint?> Otlp { get; } = new OtlpType(isOptional: false);

    public static OptionType<OtlpEndpoint?> OptionalOtlp { get; } = new OtlpType(isOptional: true);

    public static OptionType<IReadOnlyDictionary<string, AdvertisedAddress>> Advertised { get; } =
        new MapType<AdvertisedAddress>(AdvertisedAddress.AcceptedForms, "address", AdvertisedAddress.TryParse, a => a.ToString());

    private static bool TryParseProtocol(string text, out SecurityProtocol protocol)
    {
        protocol = Enum.GetValues<SecurityProtocol>().FirstOrDefault(p => string.Equals(p.Text, text, StringComparison.OrdinalIgnoreCase));
        return string.Equals(protocol.Text, text, StringComparison.OrdinalIgnoreCase);
    }

    private sealed class NumberType<T>(T min, T max, Func<T, long> wide, (long Value, string Meaning)? other) : OptionType<T>
        where T : struct, IParsable<T>, IComparable<T>, IFormattable
    {
        public override OptionForm Form => OptionForm.Number;

        public override string Accepted =>
            (wide(max) is int.MaxValue or long.MaxValue ? $"a whole number, {Write(min)} or more" : $"a whole number, {Write(min)} to {Write(max)}")
            + (other is { } o ? $"; {o.Value.ToString(CultureInfo.InvariantCulture)} {o.Meaning}" : "");

        public override bool TryRead(string text, out T value) =>
            T.TryParse(text, CultureInfo.InvariantCulture, out value)
            && ((value.CompareTo(min) >= 0 && value.CompareTo(max) <= 0) || wide(value) == other?.Value);

        public override string Write(T value) => value.ToString(null, CultureInfo.InvariantCulture);
    }

    private sealed class DecimalType(double min, double max) : OptionType<double>
    {
        public override OptionForm Form => OptionForm.Number;

        public override string Accepted => $"a number, {Write(min)} to {Write(max)}";

        public override bool TryRead(string text, out double value) =>
            double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out value) && value >= min && value <= max;

        public override string Write(double value) => value.ToString("R", CultureInfo.InvariantCulture);
    }

    private sealed class BooleanType : OptionType<bool>
    {
        public override OptionForm Form => OptionForm.Boolean;

        public override string Accepted => "true or false";

        public override bool TryRead(string text, out bool value) => bool.TryParse(text, out value);

        public override string Write(bool value) => value ? "true" : "false";
    }

    private sealed class TextType(string accepted, Func<string, bool> holds, char? separator) : OptionType<string>
    {
        public override char? Separator => separator;

        public override OptionForm Form => OptionForm.Text;

        public override string Accepted => accepted;

        public override bool TryRead(string text, out string value)
        {
            value = text;
            return holds(text);
        }

        public override string Write(string value) => value;
    }

    private sealed class OptionalTextType(string accepted, Func<string, bool> holds) : OptionType<string?>
    {
        public override OptionForm Form => OptionForm.Text;

        public override string Accepted => accepted;

        public override bool TryRead(string text, out string? value)
        {
            value = text.Length == 0 ? null : text;
            return value is null || holds(value);
        }

        public override string Write(string? value) => value ?? "";
    }

    private sealed class ChoiceType<T>((string Name, T Value)[] choices) : OptionType<T>
        where T : struct, Enum
    {
        public override OptionForm Form => OptionForm.Text;

        public override string Accepted => string.Join(", ", choices.Select(c => c.Name));

        public override bool TryRead(string text, out T value)
        {
            foreach (var (name, choice) in choices)
            {
                if (string.Equals(name, text, StringComparison.OrdinalIgnoreCase))
                {
                    value = choice;
                    return true;
                }
            }

            value = default;
            return false;
        }

        public override string Write(T value) => choices.First(c => EqualityComparer<T>.Default.Equals(c.Value, value)).Name;
    }

    private sealed class RulesType : OptionType<PrincipalRules>
    {
        public override char? Separator => ',';

        public override OptionForm Form => OptionForm.Text;

        public override string Accepted => "RULE:pattern/name/, RULE:pattern/name/L (lower case), RULE:pattern/name/U (upper case) and DEFAULT, separated by commas";

        public override bool TryRead(string text, out PrincipalRules value)
        {
            var read = PrincipalRules.TryParse(text, out var rules);
            value = rules ?? PrincipalRules.Default;
            return read;
        }

        public override string Write(PrincipalRules value) => value.ToString();
    }

    private sealed class NamesType(IReadOnlyList<string> known) : OptionType<IReadOnlyList<string>>
    {
        public override char? Separator => ',';

        public override OptionForm Form => OptionForm.Text;

        public override string Accepted => $"one or more of {string.Join(", ", known)}, separated by commas";

        public override bool TryRead(string text, out IReadOnlyList<string> value)
        {
            value = text.Split(',', StringSplitOptions.TrimEntries);
            return value.All(known.Contains) && value.Distinct(StringComparer.Ordinal).Count() == value.Count;
        }

        public override string Write(IReadOnlyList<string> value) => string.Join(',', value);
    }

    private sealed class TopicType(Metadata.Configs.ConfigKey key) : OptionType<string>
    {
        public override char? Separator => key.Type == Metadata.Configs.ConfigType.List ? ',' : null;

        public override OptionForm Form => key.Type switch
        {
            Metadata.Configs.ConfigType.Boolean => OptionForm.Boolean,
            Metadata.Configs.ConfigType.Int or Metadata.Configs.ConfigType.Short or Metadata.Configs.ConfigType.Long or Metadata.Configs.ConfigType.Double => OptionForm.Number,
            _ => OptionForm.Text,
        };

        public override string Accepted => key.Rule.Accepted switch
        {
            "" when Form == OptionForm.Boolean => "true or false",
            "" when Form == OptionForm.Number => "a number",
            "" => "any text",
            var range => range,
        };

        public override bool TryRead(string text, out string value)
        {
            value = text;
            return key.Problem(text) is null;
        }

        public override string Write(string value) => value;
    }

    private sealed class ListenType : OptionType<ListenAddress>
    {
        public override OptionForm Form => OptionForm.Text;

        public override string Accepted => ListenAddress.AcceptedForms;

        public override bool TryRead(string text, out ListenAddress value) => ListenAddress.TryParse(text, out value);

        public override string Write(ListenAddress value) => value.ToString();
    }

    private sealed class BucketsType : OptionType<LatencyBuckets>
    {
        private const int Max = 100;
        private const decimal Min = 0.000_001m, Greatest = 3600m;

        public override OptionForm Form => OptionForm.Numbers;

        public override char? Separator => ',';

        public override string Accepted => string.Create(
            CultureInfo.InvariantCulture, $"1 to {Max} numbers, each greater than the one before, {Min} to {Greatest}; as text separated by commas");

        public override bool TryRead(string text, out LatencyBuckets value)
        {
            value = LatencyBuckets.Default;
            var ends = new List<TimeSpan>();
            foreach (var item in text.Split(',', StringSplitOptions.TrimEntries))
            {
                if (!decimal.TryParse(item, NumberStyles.Float, CultureInfo.InvariantCulture, out var seconds) || seconds is < Min or > Greatest)
                {
                    return false;
                }

                var end = new TimeSpan((long)(seconds * TimeSpan.TicksPerSecond));
                if (ends.Count == Max || (ends.Count > 0 && end <= ends[^1]))
                {
                    return false;
                }

                ends.Add(end);
            }

            value = new LatencyBuckets(ends);
            return true;
        }

        public override string Write(LatencyBuckets value) => string.Join(
            ',', value.Ends.ToArray().Select(end => ((decimal)end.Ticks / TimeSpan.TicksPerSecond).ToString("0.#######", CultureInfo.InvariantCulture)));
    }

    private sealed class OtlpType(bool isOptional) : OptionType<OtlpEndpoint?>
    {
        public override OptionForm Form => OptionForm.Text;

        public override string Accepted => isOptional ? $"{OtlpEndpoint.AcceptedForms}; or nothing" : OtlpEndpoint.AcceptedForms;

        public override bool TryRead(string text, out OtlpEndpoint? value)
        {
            value = null;
            return (isOptional && text.Length == 0) || OtlpEndpoint.TryParse(text, out value);
        }

        public override string Write(OtlpEndpoint? value) => value?.ToString() ?? "";

        public override string Shown(string text) => OtlpEndpoint.WithoutSecrets(text);
    }

    private sealed class TextsType(string accepted, Func<string, string, bool> holds, char? separator) : OptionType<IReadOnlyDictionary<string, string>>
    {
        public override char? Separator => separator;

        // A percent sign stays, because %2C is a comma in a file too.
        public override string Entry(string name, string value) =>
            $"{name.Replace("=", "%3D", StringComparison.Ordinal)}={value}".Replace(",", "%2C", StringComparison.Ordinal);

        public override OptionForm Form => OptionForm.Map;

        public override string Accepted => $"{accepted}; as text name=value,name=value, with %2C for a comma and %25 for a percent sign";

        public override bool TryRead(string text, out IReadOnlyDictionary<string, string> value)
        {
            var entries = new OrderedDictionary<string, string>(StringComparer.Ordinal);
            value = entries;
            foreach (var item in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            {
                var equals = item.IndexOf('=', StringComparison.Ordinal);
                if (equals <= 0)
                {
                    return false;
                }

                var (name, entry) = (Uri.UnescapeDataString(item[..equals].TrimEnd()), Uri.UnescapeDataString(item[(equals + 1)..].TrimStart()));
                if (!holds(name, entry) || !entries.TryAdd(name, entry))
                {
                    return false;
                }
            }

            return true;
        }

        public override string Write(IReadOnlyDictionary<string, string> value) =>
            string.Join(',', value.Select(e => $"{Escape(e.Key).Replace("=", "%3D", StringComparison.Ordinal)}={Escape(e.Value)}"));

        private static string Escape(string text) => text.Replace("%", "%25", StringComparison.Ordinal).Replace(",", "%2C", StringComparison.Ordinal);
    }

    private delegate bool Parse<T>(string text, out T value);

    private sealed class MapType<T>(string accepted, string what, Parse<T> parse, Func<T, string> write) : OptionType<IReadOnlyDictionary<string, T>>
    {
        public override OptionForm Form => OptionForm.Map;

        public override string Accepted => $"names of letters, digits, '_' and '-', each with {accepted}; as text name={what},name={what}";

        public override bool TryRead(string text, out IReadOnlyDictionary<string, T> value)
        {
            var entries = new OrderedDictionary<string, T>(StringComparer.OrdinalIgnoreCase);
            value = entries;
            foreach (var item in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            {
                var equals = item.IndexOf('=', StringComparison.Ordinal);
                if (equals <= 0 || !IsName(item[..equals]) || !parse(item[(equals + 1)..], out var entry) || !entries.TryAdd(item[..equals], entry))
                {
                    return false;
                }
            }

            return true;
        }

        public override string Write(IReadOnlyDictionary<string, T> value) => string.Join(',', value.Select(e => $"{e.Key}={write(e.Value)}"));

        private static bool IsName(string name) => name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-');
    }
}
