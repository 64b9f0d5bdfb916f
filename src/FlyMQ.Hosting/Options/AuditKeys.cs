using FlyMQ.Security.Audit;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class AuditKeys
{
    public static readonly OptionSection Section = new("audit", "The audit trail in `<data_dir>/audit`: who did what, and when ([audit.md](audit.md)).");

    private static readonly AuditOptions Defaults = new() { Folder = FolderIn(BrokerKeys.DataDir.Default) };

    public static readonly OptionKey<bool> Enabled = Section.Key("enabled", OptionTypes.Boolean, Defaults.Enabled, "Whether events are recorded.");

    public static readonly OptionKey<AuditFailureMode> OnFailure = Section.Key(
        "on_failure", Choice(("block", AuditFailureMode.Block), ("continue", AuditFailureMode.Continue)), Defaults.OnFailure,
        "What happens to administrative changes while the trail cannot be written, for example because the disk is full. block: they are refused. continue: they are made, and recorded later. Messages flow on in both cases.");

    public static readonly OptionKey<long> RotateBytes = Section.Key(
        "rotate_bytes", Long(1024 * 1024), Defaults.RotateBytes, "The size from which on audit.log is archived. It is also archived at the end of each day (UTC). The default is at most a sixty-fourth of the disk.");

    public static readonly OptionKey<int> RetentionDays = Section.Key("retention_days", Whole(1, 36_500), Defaults.RetentionDays, "Archives older than this are deleted.");

    public static readonly OptionKey<long> RetentionBytes = Section.Key(
        "retention_bytes", Long(1024 * 1024), Defaults.RetentionBytes, "The oldest archives are deleted while the trail takes more than this. The default is at most a sixteenth of the disk.");

    public static readonly OptionKey<int> CheckpointEvents = Section.Key(
        "checkpoint_events", Whole(1), Defaults.CheckpointLines, "The number of events after which the trail is signed. It is also signed when a file is archived and when the broker stops.");

    public static readonly OptionKey<string?> KeyFile = Section.Key(
        "key_file", OptionalText("a file's path", p => p.Length > 0 && !p.Contains('\0', StringComparison.Ordinal)), null,
        "The file of the private key that signs the trail (ECDSA P-256, PEM). The broker creates it if there is none; `<data_dir>/audit/audit.key` when unset.");

    public static readonly OptionKey<string?> Group = Section.Key(
        "group", OptionalText("the name or number of a group of this machine", g => g.Length > 0 && !g.Contains('\0', StringComparison.Ordinal)), null,
        "The group that may read the trail, and nothing else of a closed data folder. The broker's user has to be in it.");

    public static string FolderIn(string dataDir) => Path.Combine(dataDir, "audit");

    public static AuditOptions Read(OptionValues values) => new()
    {
        Folder = FolderIn(values.Get(BrokerKeys.DataDir)),
        Enabled = values.Get(Enabled),
        OnFailure = values.Get(OnFailure),
        RotateBytes = values.Get(RotateBytes),
        RetentionDays = values.Get(RetentionDays),
        RetentionBytes = values.Get(RetentionBytes),
        CheckpointLines = values.Get(CheckpointEvents),
        KeyFile = values.Get(KeyFile),
        Group = values.Get(Group),
    };
}
