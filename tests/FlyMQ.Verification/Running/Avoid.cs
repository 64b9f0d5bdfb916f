namespace FlyMQ.Verification.Running;

/// <summary>Operations that a run leaves out, to look past a known fault.</summary>
[Flags]
internal enum Avoid
{
    None = 0,
    /// <summary>Records without a timestamp.</summary>
    MissingTimestamps = 1,
    /// <summary>Idempotent producers with more than one request in flight.</summary>
    SeveralInFlight = 2,
    /// <summary>Topics whose records expire.</summary>
    Retention = 4,
    /// <summary>Transactional producers and their readers.</summary>
    Transactions = 8,
}
