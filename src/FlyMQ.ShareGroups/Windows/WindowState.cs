namespace FlyMQ.ShareGroups.Windows;

/// <summary>The pages and the settings of one <see cref="ShareWindow"/>, which its parts share.</summary>
public sealed class WindowState
{
    public WindowState(ShareState stored, ShareRules rules)
    {
        Rules = rules;
        Cold = new ColdPages(stored.Head.StateEpoch);
        Keys = new KeyQueues(Hot, Cold);
        Gone = new GoneJobs(stored);
        Changes = new WindowChanges(stored.Head, this);
    }

    public ShareRules Rules { get; set; }

    public WindowPages Hot { get; } = new();

    public KeyQueues Keys { get; }

    public ColdPages Cold { get; }

    public GoneJobs Gone { get; }

    public WindowChanges Changes { get; }

    /// <summary>Brings all pages up to date after a change, and asks for the store that they need.</summary>
    public void Flush()
    {
        Hot.Reindex();
        if (Cold.Flush() || Gone.IsStale)
        {
            Changes.RequestStore();
        }
    }
}
