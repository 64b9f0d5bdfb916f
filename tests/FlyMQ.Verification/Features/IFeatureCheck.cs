namespace FlyMQ.Verification.Features;

/// <summary>Uses one feature of a cluster while faults are made, and knows what must come out.</summary>
internal interface IFeatureCheck : IAsyncDisposable
{
    /// <summary>What was verified.</summary>
    string Summary { get; }

    /// <summary>Is called before the first fault.</summary>
    Task StartAsync();

    /// <summary>Is called when the cluster has healed after the last one.</summary>
    Task VerifyAsync();
}
