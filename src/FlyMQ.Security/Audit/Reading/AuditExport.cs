using System.Buffers;
using System.Globalization;
using System.Text;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>Writes events for other programs, one after the other.</summary>
public static class AuditExport
{
    private static readonly SearchValues<char> Quoted = SearchValues.Create(",\"\r\n");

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
                r.Id, r.Timestamp, r.Type, r.User, r.ClientIp, r.Resource, r.Action, r.Result, Encoding.UTF8.GetString(r.Details.Span), r.NodeId.ToString(CultureInfo.InvariantCulture),
                r.Seq.ToString(CultureInfo.InvariantCulture), r.Previous, r.Hash,
            ];
            output.Write(Encoding.UTF8.GetBytes(string.Join(',', fields.Select(Field)) + "\r\n"));
        }
    }

    // A spreadsheet would take a text that begins with one of these for a formula. The apostrophe makes it a text.
    private static string Field(string? text)
    {
        var safe = text is ['=' or '+' or '-' or '@' or '\t' or '\r' or '\n' or '＝' or '＋' or '－' or '＠', ..] ? "'" + text : text ?? "";
        return safe.AsSpan().ContainsAny(Quoted) ? $"\"{safe.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : safe;
    }
}
