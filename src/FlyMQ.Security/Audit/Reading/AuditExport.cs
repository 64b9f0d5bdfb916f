using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>Writes events for other programs, one after the other.</summary>
public static partial class AuditExport
{
    private static readonly SearchValues<char> Quoted = SearchValues.Create(",;\t\"\r\n");

    public static void Write(IEnumerable<AuditRecord> records, AuditFormat format, Stream output)
    {
        // Not disposed, because that would close the output. It holds nothing but memory.
        var buffered = new BufferedStream(output, 64 * 1024);
        switch (format)
        {
            case AuditFormat.Json:
                WriteJson(records, buffered);
                break;
            case AuditFormat.JsonLines:
                foreach (var record in records)
                {
                    buffered.Write(record.Line.Span);
                    buffered.Write("\n"u8);
                }

                break;
            default:
                WriteCsv(records, buffered);
                break;
        }

        buffered.Flush();
    }

    private static void WriteJson(IEnumerable<AuditRecord> records, Stream output)
    {
        output.Write("["u8);
        var isFirst = true;
        foreach (var record in records)
        {
            output.Write(isFirst ? "\n"u8 : ",\n"u8);
            output.Write(record.Line.Span);
            isFirst = false;
        }

        output.Write("\n]\n"u8);
    }

    private static void WriteCsv(IEnumerable<AuditRecord> records, Stream output)
    {
        output.Write("id,timestamp,type,user,client_ip,resource,action,result,details,node_id,seq,prev,hash\r\n"u8);
        foreach (var r in records)
        {
            string?[] fields =
            [
                r.Id, r.Timestamp, r.Type, r.User, r.ClientIp, r.Resource, r.Action, r.Result, DetailsOf(r), r.NodeId.ToString(CultureInfo.InvariantCulture),
                r.Seq.ToString(CultureInfo.InvariantCulture), r.Previous, r.Hash,
            ];
            output.Write(Encoding.UTF8.GetBytes(string.Join(',', fields.Select(Field)) + "\r\n"));
        }
    }

    // JSON has an escape for the semicolon, so the details need no apostrophe and keep their values.
    private static string DetailsOf(AuditRecord record) => Encoding.UTF8.GetString(record.Details.Span).Replace(";", @"\u003B", StringComparison.Ordinal);

    // A spreadsheet that splits at semicolons or tabs ignores our quotes. For it a cell also begins after each of those, and after a line break.
    [GeneratedRegex("""^(?=[\t\r\n])|(?<=^|[;\t\r\n])(?=[ "]*[-=+@＝＋－＠])""")]
    private static partial Regex Formulas();

    [GeneratedRegex("""^'(?=[\t\r\n])|(?<=^|[;\t\r\n])'(?=[ "]*[-=+@＝＋－＠])""")]
    private static partial Regex Apostrophes();

    /// <summary>The text of a cell without the apostrophes that <see cref="Field"/> puts in.</summary>
    public static string WithoutApostrophes(string cell) => cell.Contains('\'') ? Apostrophes().Replace(cell, "") : cell;

    /// <summary>A text as a cell of CSV. An apostrophe makes a text of what a spreadsheet would take for a formula.</summary>
    public static string Field(string? text)
    {
        var safe = Formulas().Replace(text ?? "", "'");
        return safe.AsSpan().ContainsAny(Quoted) ? $"\"{safe.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : safe;
    }
}
