namespace FlyMQ.Verification.Running;

/// <summary>Starts and disturbs what is under test. A method returns false after a finding that ends the run.</summary>
internal interface IChaos
{
    Task<bool> StartAsync();

    /// <param name="fault">A task of the load that has failed, which ends the run.</param>
    Task<bool> DisturbAsync(Func<Task?> fault);

    /// <summary>Begins a new life, in which no earlier request is under way.</summary>
    Task<bool> KillAndStartAsync();
}
