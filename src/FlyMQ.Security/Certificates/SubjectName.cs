using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace FlyMQ.Security.Certificates;

/// <summary>The subject of a certificate as Java writes it (RFC 2253). Kafka's mapping rules expect this form: <c>CN=alice,OU=sales,O=Example</c>.</summary>
public static class SubjectName
{
    private const string Blanks = " \r";

    /// <summary>The attributes that have a name. Others are shown by their numbers.</summary>
    private static readonly Dictionary<string, string> Names = new(StringComparer.Ordinal)
    {
        ["2.5.4.3"] = "CN", ["2.5.4.6"] = "C", ["2.5.4.7"] = "L", ["2.5.4.8"] = "ST", ["2.5.4.9"] = "STREET", ["2.5.4.10"] = "O", ["2.5.4.11"] = "OU",
        ["0.9.2342.19200300.100.1.25"] = "DC", ["0.9.2342.19200300.100.1.1"] = "UID",
    };

    /// <exception cref="AsnContentException">The name is malformed.</exception>
    public static string Of(X500DistinguishedName subject)
    {
        var parts = new List<string>();
        var name = new AsnReader(subject.RawData, AsnEncodingRules.DER).ReadSequence();
        while (name.HasData)
        {
            var attributes = new List<string>();
            var set = name.ReadSetOf(skipSortOrderValidation: true);
            while (set.HasData)
            {
                var attribute = set.ReadSequence();
                attributes.Add(Write(attribute.ReadObjectIdentifier(), attribute));
            }

            parts.Add(string.Join('+', attributes));
        }

        // The most specific part is the last one of the certificate, and the first one of the text.
        parts.Reverse();
        return string.Join(',', parts);
    }

    private static string Write(string type, AsnReader value)
    {
        var tag = value.PeekTag();
        if (Names.TryGetValue(type, out var name) && tag.TagClass == TagClass.Universal && (UniversalTagNumber)tag.TagValue is
            UniversalTagNumber.UTF8String or UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String or UniversalTagNumber.T61String or UniversalTagNumber.BMPString)
        {
            // Some authorities put characters such as _ and * into a PrintableString, and Java accepts that.
            var text = (UniversalTagNumber)tag.TagValue is UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String
                ? Encoding.Latin1.GetString(value.PeekContentBytes().Span)
                : value.ReadCharacterString((UniversalTagNumber)tag.TagValue);
            return $"{name}={Escaped(text)}";
        }

        return $"{name ?? type}=#{Convert.ToHexStringLower(value.ReadEncodedValue().Span)}";
    }

    private static string Escaped(string value)
    {
        var text = new StringBuilder(value.Length);
        var (first, end) = (value.Length - value.AsSpan().TrimStart(Blanks).Length, value.AsSpan().TrimEnd(Blanks).Length);
        for (var i = 0; i < value.Length; i++)
        {
            if (value[i] == '\0')
            {
                text.Append(@"\00");
                continue;
            }

            // Java escapes more than RFC 2253 asks for: = and # anywhere, and all blanks at both ends.
            if (i < first || i >= end || value[i] is ',' or '=' or '+' or '<' or '>' or '#' or ';' or '"' or '\\')
            {
                text.Append('\\');
            }

            text.Append(value[i]);
        }

        return text.ToString();
    }
}
