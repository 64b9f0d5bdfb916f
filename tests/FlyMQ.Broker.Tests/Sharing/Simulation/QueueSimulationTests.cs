using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.Broker.Tests.Sharing.Simulation;

public sealed class QueueSimulationTests
{
    [Fact]
    [Trait("scaled", "simulation")]
    public void Each_job_ends_as_accepted_or_listed_as_dead_and_none_is_repeated_or_early()
    {
        HashSet<ShareEvent> seen = [];
        HashSet<RedriveOutcome> outcomes = [];
        foreach (var seed in Enumerable.Range(0, TestSize.Of(40, 5000)))
        {
            var simulation = new QueueSimulation(seed, Mistake.None);
            var failure = Record.Exception(simulation.Run);

            Assert.True(failure is null, $"seed {seed}, {simulation.Rules}: {failure}");
            seen.UnionWith(Enum.GetValues<ShareEvent>().Where(counted => simulation.Counters[counted] > 0));
            outcomes.UnionWith(simulation.Outcomes);
        }

        Assert.Empty(Enum.GetValues<ShareEvent>().Except(seen));
        Assert.Empty(Enum.GetValues<RedriveOutcome>().Except(outcomes));
    }

    [Theory]
    [InlineData(Mistake.AnswerBeforeCommit, "a record is delivered after its answered accept or reject")]
    [InlineData(Mistake.StoreWithoutFencing, "a record is delivered after its answered accept or reject")]
    [InlineData(Mistake.FinishedBeforeLetter, "a dead record has no letter")]
    [InlineData(Mistake.HotPagesFirst, "a job is neither accepted nor listed as dead")]
    public void A_planted_mistake_is_found(Mistake mistake, string invariant) =>
        Assert.Contains(
            Enumerable
                .Range(0, 200)
                .Select(seed => Record.Exception(() => new QueueSimulation(seed, mistake).Run()))
                .Where(IsFinding),
            failure => failure!.Message.StartsWith(invariant, StringComparison.Ordinal)
        );

    private static bool IsFinding(Exception? failure) => failure is InvalidDataException;
}
