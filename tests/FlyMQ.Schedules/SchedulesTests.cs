using FlyMQ.Schedules.Coordinators;
using FlyMQ.Schedules.Storage;
using FlyMQ.Storage;

namespace FlyMQ.Schedules;

/// <summary>Threads in orders that Coyote chooses (<see cref="Orders"/>).</summary>
public class SchedulesTests(ITestOutputHelper output)
{
    [Theory, InlineData(SyncMode.Commit), InlineData(SyncMode.Interval), InlineData(SyncMode.None)]
    [Trait("scaled", "simulation")]
    public void Clients_were_told_the_truth_in_every_order_of_threads(SyncMode sync) => Orders.Run(TestSize.Of(5, 100), PartitionScenario.With(sync), output);

    /// <summary>The seed made a reader find an index entry of a batch that the settler was adding, and take the log for damaged.</summary>
    [Fact]
    public void Readers_of_a_segment_that_grows_find_no_damage() => Orders.Replay(628296427, PartitionScenario.With(SyncMode.Interval));

    /// <summary>The settler began a segment while a checkpoint was flushed. When that was over it deleted the segment before, which the checkpoint names, and the next start fenced the log.</summary>
    [Fact]
    public void Segments_that_a_checkpoint_names_are_there_after_a_crash() => Orders.Replay(839168813, PartitionScenario.With(SyncMode.Commit));

    [Theory]
    [InlineData("LogState.Gate")]
    [InlineData("Partition._gate")]
    [InlineData("Journal._lock")]
    [Trait("long", "simulation")]
    public void Locks_that_are_taken_away_are_missed(string missing) => Orders.Find(300, PartitionScenario.With(SyncMode.Commit, missingLock: missing), output);

    [Theory]
    [InlineData(nameof(Plant.AcknowledgesBeforeTheFlush))]
    [InlineData(nameof(Plant.LooksTwice))]
    [InlineData(nameof(Plant.FreesMemoryOfReaders))]
    [Trait("long", "simulation")]
    public void Faults_that_are_put_in_on_purpose_are_found(string plant) => Orders.Find(300, PartitionScenario.With(SyncMode.Commit, Enum.Parse<Plant>(plant)), output);

    [Fact]
    [Trait("long", "simulation")]
    public void A_seed_gives_the_same_order_each_time()
    {
        foreach (var scenario in new[] { PartitionScenario.With(SyncMode.Interval), CoordinatorScenario.With() })
        {
            Assert.Single(Enumerable.Range(0, 5).Select(_ => Orders.StepsOf(8, scenario)).Distinct());
        }
    }

    [Fact]
    [Trait("scaled", "simulation")]
    public void Clients_of_a_coordinator_were_told_the_truth_in_every_order_of_threads() => Orders.Run(TestSize.Of(5, 100), CoordinatorScenario.With(), output);

    [Theory]
    [InlineData(nameof(RunnerFault.AnswersBeforeTheFlush))]
    [InlineData(nameof(RunnerFault.DoesNotAwaitTheOwnerBefore))]
    [InlineData(nameof(RunnerFault.EndsWithAnException))]
    [Trait("long", "simulation")]
    public void Faults_of_a_coordinator_that_are_put_in_on_purpose_are_found(string fault) => Orders.Find(300, CoordinatorScenario.With(Enum.Parse<RunnerFault>(fault)), output);
}
