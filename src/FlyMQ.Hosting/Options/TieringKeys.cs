using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

public static class TieringKeys
{
    public static readonly OptionSection Section = new(
        "tiering",
        "Tiered storage, for topics with `remote.storage.enable=true`. It needs a bucket."
    );

    private const long HourMs = 3_600_000;
    private const long YearMs = 365 * 24 * HourMs;

    private static readonly TieringOptions Defaults = new();

    public static readonly OptionKey<BucketAddress?> Url = Section.Key(
        "url",
        new AddressType(),
        null,
        "The bucket, and the folder in it. Give all nodes the same one. Each cluster has a folder of its own there, so several can share it. "
            + "Without a bucket, no topic can be tiered. `flymq config check` tries it."
    );

    public static readonly OptionKey<long> MaxLagMs = Section.Key(
        "max_lag_ms",
        Long(0, YearMs),
        Defaults.MaxLagMs,
        "Records are uploaded when their segment is closed, or after this long. Each upload takes at least three writes to the bucket."
    );

    public static readonly OptionKey<long> CacheBytes = Section.Key(
        "cache_bytes",
        Long(4 << 20),
        Defaults.CacheBytes,
        "The memory for records that readers have downloaded. It is taken on use, and given back after a minute without readers."
    );

    public static readonly OptionKey<long> CatalogIntervalMs = Section.Key(
        "catalog_interval_ms",
        Long(100, YearMs),
        Defaults.CatalogIntervalMs,
        "The least time between two copies of the metadata in the bucket, and of the groups' offsets. Uploaded records stay on the disk until the next copy."
    );

    public static readonly OptionKey<string?> UsersSecret = Section.Key(
        "catalog_secret",
        OptionalText($"{CatalogSecret.MinLength} characters or more; \"flymq cluster secret\" makes some", text =>
            text.Trim().Length >= CatalogSecret.MinLength
        ),
        null,
        "Encrypts the users in the copies of the metadata. Without it they have none, and a restored cluster only has a new admin. Give all nodes the same one, and keep it outside the cluster too.",
        secret: true
    );

    public static readonly OptionKey<long> SweepIntervalMs = Section.Key(
        "sweep_interval_ms",
        Long(10_000, YearMs),
        Defaults.SweepIntervalMs,
        "The time between two sweeps. A sweep lists the cluster's objects, and deletes those that are no longer needed. Uploads that are under way then begin again."
    );

    public static readonly OptionKey<long> TrashHours = Section.Key(
        "trash_hours",
        Long(0, YearMs / HourMs),
        Defaults.TrashMs / HourMs,
        "How long the bucket keeps deleted, purged, expired and compacted records, so that any minute of that time can be restored. With 0 they go with the next sweep, also those that were deleted earlier."
    );

    public static TieringOptions Read(OptionValues values) =>
        new()
        {
            MaxLagMs = values.Get(MaxLagMs),
            CacheBytes = values.Get(CacheBytes),
            CatalogIntervalMs = values.Get(CatalogIntervalMs),
            CatalogSecret = values.Get(UsersSecret) is { } secret ? new CatalogSecret(secret.Trim()) : null,
            SweepIntervalMs = values.Get(SweepIntervalMs),
            TrashMs = values.Get(TrashHours) * HourMs,
        };

    private sealed class AddressType : OptionType<BucketAddress?>
    {
        public override OptionForm Form => OptionForm.Text;

        public override string Accepted => "s3://BUCKET[/PREFIX], azure://CONTAINER[/PREFIX] or file:///FOLDER";

        public override bool TryRead(string text, out BucketAddress? value)
        {
            value = BucketAddress.ParseOrNull(text);
            return text.Length == 0
                || value is { Kind: StoreKind.Folder }
                || value is { Name.Length: >= 3 and <= 255, Prefix.Length: <= BucketAddress.MaxPrefixLength };
        }

        public override string Write(BucketAddress? value) => value?.ToString() ?? "";

        // Other tools take the key in the address.
        public override string Shown(string text) => text.AsSpan().ContainsAny('@', '?') ? OptionEntry.Masked : text;
    }
}
