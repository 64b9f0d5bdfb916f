namespace FlyMQ.Verification.Transactions;

/// <summary>What a producer knows of its transaction.</summary>
internal enum Fate
{
    /// <summary>No commit has been sent, or the broker has refused it. No reader may see the records.</summary>
    Uncommitted,

    /// <summary>A commit has been sent, and has no answer. Readers see all records or none.</summary>
    Unknown,

    Committed,
}
