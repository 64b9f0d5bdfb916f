using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace FlyMQ.Security.Certificates;

/// <summary>The subject of a certificate as Java writes it (RFC 2253). Kafka's mapping rules expect this form: <c>CN=alice,OU=sales,O=Example</c>.</summary>
public static class SubjectName
{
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
            return $"{name}={Escaped(value.ReadCharacterString((UniversalTagNumber)tag.TagValue))}";
        }

        return $"{name ?? type}=#{Convert.ToHexStringLower(value.ReadEncodedValue().Span)}";
    }

    private static string Escaped(string value)
    {
        var text = new StringBuilder(value.Length);
        for (var i = 0; i < value.Length; i++)
        {
            var isAtEdge = i == 0 ? value[i] is ' ' or '#' : i == value.Length - 1 && value[i] == ' ';
            if (isAtEdge || value[i] is ',' or '+' or '"' or '\\' or '<' or '>' or ';')
            {
                text.Append('\\');
            }

            text.Append(value[i]);
        }

        return text.ToString();
    }
}
