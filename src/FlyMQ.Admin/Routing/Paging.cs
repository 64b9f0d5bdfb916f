using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Admin.Routing;

/// <summary>
/// Cuts lists into pages. A cursor holds the sort key of the last item, so items that come or go between two pages
/// make no other item appear twice or go missing.
/// </summary>
internal static class Paging
{
    public const int DefaultLimit = 100,
        MaxLimit = 10_000;

    /// <summary>Names may be longer than a URL. Longer keys are ordered by their beginning and a hash.</summary>
    private const int MaxKeyLength = 500;

    public static QueryParameter[] Parameters { get; } =
    [
        new("limit", $"The most items of a page: 1 to {MaxLimit}; {DefaultLimit} by default.", "integer"),
        new("cursor", "The field next of the page before."),
        new("q", "A part of the name, in any case."),
    ];

    /// <summary>A sort key for a number that is not negative.</summary>
    public static string Key(long number) => number.ToString("D19", CultureInfo.InvariantCulture);

    /// <param name="nameOf">The text in which <c>q</c> is looked for.</param>
    /// <param name="keyOf">Orders the items, and tells them apart. Null for the name.</param>
    public static Page<T> PageOf<T>(
        this AdminCall call,
        IEnumerable<T> items,
        Func<T, string> nameOf,
        Func<T, string>? keyOf = null,
        IReadOnlyList<int>? missing = null
    )
    {
        var (limit, part, after) = (call.Number("limit", 1, MaxLimit) ?? DefaultLimit, call.Text("q"), CursorOf(call));
        var all = items
            .Where(item => part is null || nameOf(item).Contains(part, StringComparison.OrdinalIgnoreCase))
            .Select(item => (Item: item, Key: Bounded((keyOf ?? nameOf)(item))))
            .ToList();
        var page = all.Where(i => string.CompareOrdinal(i.Key, after) > 0)
            .OrderBy(i => i.Key, StringComparer.Ordinal)
            .Take(limit + 1)
            .ToList();
        // The letter keeps the cursor of an empty name from being empty.
        var next =
            page.Count > limit ? "k" + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(page[limit - 1].Key)) : null;
        return new Page<T>([.. page.Take(limit).Select(i => i.Item)], next, all.Count, missing ?? []);
    }

    public static Page<TResult> Map<T, TResult>(
        this Page<T> page,
        Func<T, TResult> map,
        IReadOnlyList<int>? missing = null
    ) => new([.. page.Items.Select(map)], page.Next, page.Total, missing ?? page.MissingNodes);

    private static string Bounded(string key) =>
        key.Length <= MaxKeyLength
            ? key
            : key[..(char.IsHighSurrogate(key[MaxKeyLength - 1]) ? MaxKeyLength - 1 : MaxKeyLength)]
                + Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(key)));

    private static string? CursorOf(AdminCall call) =>
        call.Text("cursor") switch
        {
            null => null,
            ['k', .. var key] when Base64Url.IsValid(key) => Encoding.UTF8.GetString(Base64Url.DecodeFromChars(key)),
            _ => throw call.NotAccepted("cursor", "the field next of the page before"),
        };
}
