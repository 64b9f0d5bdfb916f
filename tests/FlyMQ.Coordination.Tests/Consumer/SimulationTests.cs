using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Coordination.Groups.Consumer.Records;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Tests.Consumer;

/// <summary>
/// Clients of both protocols come, go and crash. Answers are lost, commits come late and twice, appends fail, and the
/// coordinator moves and compacts its log. No partition has two owners, epochs never fall, no commit overwrites that of
/// a later owner or is lost, the log gives the shard's state, and after the faults every partition has an owner.
/// </summary>
public sealed class SimulationTests
{
    // So many seeds show each event often, and find each planted mistake.
    private const int TellingSeeds = 60;

    /// <summary>A mistake in the coordinator, which the simulation has to find.</summary>
    public enum Mistake
    {
        None,
        AnyEarlierEpochCommits,
        ConversionFreesRevokedPartitions,
    }

    [Fact]
    [Trait("scaled", "simulation")]
    public void The_invariants_hold_in_random_histories()
    {
        Dictionary<string, int> seen = [];
        var seeds = TestSize.Of(15, 1000);
        for (var seed = 1; seed <= seeds; seed++)
        {
            var history = new History(seed, seen, Mistake.None);
            try
            {
                history.Play();
            }
            catch (Exception error)
            {
                Assert.Fail($"Seed {seed}: {error}\n{string.Join('\n', history.Events.TakeLast(60))}");
            }
        }

        string[] wanted =
        [
            "classic to consumer",
            "consumer to classic",
            "compacted",
            "hand-over",
            "commit None",
            "commit StaleMemberEpoch",
        ];
        Assert.All(wanted, what =>
            Assert.True(seeds < TellingSeeds || seen.GetValueOrDefault(what) >= 10, $"Too few of: {what}")
        );
    }

    [Theory]
    [InlineData(Mistake.AnyEarlierEpochCommits, "has overwritten a later owner's commit")]
    [InlineData(Mistake.ConversionFreesRevokedPartitions, "A partition has two owners.")]
    [Trait("long", "simulation")]
    public void A_planted_mistake_is_found(Mistake mistake, string invariant) =>
        Assert.Contains(
            Enumerable
                .Range(1, TellingSeeds)
                .Select(seed => Xunit.Record.Exception(new History(seed, [], mistake).Play)),
            failure => failure?.Message.Contains(invariant, StringComparison.Ordinal) == true
        );

    private sealed record Commit(Reader By, string MemberId, int Epoch, TopicIdPartition Partition, int Tenure);

    private sealed class History
    {
        private static readonly string[] Names = ["orders", "offers", "bills"];

        private readonly Random _random;
        private readonly Dictionary<string, int> _seen;
        private readonly ConsumerScene _scene;
        private readonly Mistake _mistake;

        // Then a member of the new protocol comes only while a cooperative one is revoking.
        private readonly bool _isCooperative;
        private readonly List<Reader> _readers = [];
        private readonly List<Commit> _commits = [];

        // Clients that the coordinator has removed, and that have not heard of it yet.
        private readonly HashSet<Reader> _zombies = [];
        private readonly Dictionary<Reader, int> _epochs = [];

        // A partition's tenure rises whenever another client gets it.
        private readonly Dictionary<TopicIdPartition, (Reader Owner, int Tenure)> _owners = [];
        private readonly Dictionary<TopicIdPartition, (int Tenure, long Offset)> _committed = [];
        private string? _kind;
        private bool _isCalm;
        private int _numbers;

        public History(int seed, Dictionary<string, int> seen, Mistake mistake)
        {
            (_random, _seen, _mistake, _isCooperative) = (new Random(seed), seen, mistake, seed % 3 == 0);
            _scene = new ConsumerScene(new ConsumerGroupOptions { AssignmentIntervalMs = seed % 2 * 1000 });
            _scene.FailsAfter = effects =>
                !Fails(0.04) ? null
                // Batches end where they are full, which is among the targets.
                : effects.MaySplit && !effects.Records.Exists(record => record.IsTombstone)
                    ? _random.Next(effects.Records.Count)
                : 0;
            _scene.Tamper = mistake == Mistake.ConversionFreesRevokedPartitions ? FreeAtConversion : null;
        }

        public List<string> Events { get; } = [];

        public void Play()
        {
            for (var step = 0; step < 400; step++)
            {
                Events.Add(
                    $"{_scene.NowMs} {Act()} -> {_scene.State}: {string.Join(", ", _readers.Select(r => $"{r.Name}@{r.Epoch} {r.Reads}"))}"
                );
                Check();
                if (step % 20 == 0)
                {
                    _scene.AssertLoadable();
                }
            }

            Calm();
            _scene.AssertLoadable();
        }

        private bool Fails(double chance) => !_isCalm && _random.NextDouble() < chance;

        private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];

        private void Count(string what) => _seen[what] = _seen.GetValueOrDefault(what) + 1;

        private string Act()
        {
            var reader = _readers.Count == 0 ? null : Pick(_readers);
            if (_isCooperative && _kind == "classic" && reader is ClassicReader { ToRevoke.Count: > 0 } && Fails(0.3))
            {
                return Start(isClassic: false);
            }

            switch (reader is null ? 0 : _random.Next(100))
            {
                case < 4 when _readers.Count < 5:
                    return Start(isClassic: _isCooperative || Fails(0.5));
                case < 52:
                    return $"{reader!.Name} asks: {reader.Step()}";
                case < 62:
                    // A client commits what it gives up, and need not wait for the answer.
                    _commits.AddRange(
                        reader!.ToRevoke.Where(_ => !_zombies.Contains(reader)).Select(p => CommitOf(reader, p))
                    );
                    reader.Revoke();
                    return $"{reader.Name} revokes";
                case < 65:
                    _readers.Remove(reader!);
                    return Fails(0.2) ? $"{reader!.Name} crashes" : $"{reader!.Name} leaves: {reader.Leave()}";
                case < 67:
                    return Subscribe(reader!);
                case < 74 when reader!.Owned.Count > 0 && !_zombies.Contains(reader):
                    var partition = Pick([.. reader.Owned]);
                    _commits.Add(CommitOf(reader, partition));
                    return Fails(0.5)
                        ? $"{reader.Name} sends a commit of {_scene.Show([partition])}"
                        : Deliver(_commits[^1]);
                case < 82 when _commits.Count > 0:
                    return Deliver(Pick(_commits));
                case < 88:
                    _scene.Pass(Fails(0.06) ? 30_000 : _random.Next(1500));
                    return "time passes";
                case < 89:
                    var topic = Pick(Names);
                    _scene.SetTopic(topic, Fails(0.2) ? 0 : _scene.PartitionsOf(topic) + _random.Next(1, 3));
                    return $"{topic} has {_scene.PartitionsOf(topic)} partitions";
                case < 90:
                    _scene.Reload();
                    return "the coordinator moves";
                default:
                    if (_scene.CompactFurther())
                    {
                        Count("compacted");
                        _scene.AssertLoadable();
                    }

                    return "compaction";
            }
        }

        private Commit CommitOf(Reader reader, TopicIdPartition partition) =>
            new(reader, reader.MemberId, reader.Epoch, partition, _owners[partition].Tenure);

        private void FreeAtConversion(Effects effects)
        {
            for (var i = 0; _kind == "classic" && i < effects.Records.Count; i++)
            {
                if (effects.Records[i] is CurrentRecord { Value: { } current } record)
                {
                    effects.Records[i] = record with { Value = current with { Revoking = CurrentAssignment.Nothing } };
                }
            }
        }

        private string Start(bool isClassic)
        {
            var name = $"c{++_numbers}";
            var instance = _readers.Exists(other => other.InstanceId is not null) || Fails(0.7) ? null : "static";
            Reader reader = isClassic
                ? new ClassicReader(_scene, name) { IsCooperative = _isCooperative || Fails(0.5) }
                : new NewReader(_scene, name) { InstanceId = instance, Assignor = Fails(0.3) ? "range" : null };
            reader.LosesAnswer = () => Fails(0.08);
            reader.Assigned = NoteOwner;
            _readers.Add(reader);
            return $"{name} starts as {reader.GetType().Name} {reader.InstanceId} {(reader as ClassicReader)?.IsCooperative}";
        }

        private string Subscribe(Reader reader)
        {
            reader.Topics = [.. Names.Where(_ => Fails(0.6))];
            if (reader is NewReader newer)
            {
                newer.Pattern = Pick(["", "", "o.*", ".*s"]);
            }

            return $"{reader.Name} subscribes to {string.Join(' ', reader.Subscribed)}";
        }

        private void NoteOwner(Reader reader)
        {
            foreach (var partition in reader.Owned.Except(reader.ToRevoke))
            {
                if (_owners.GetValueOrDefault(partition) is var (owner, tenure) && owner != reader)
                {
                    _owners[partition] = (reader, tenure + 1);
                    Count(owner is null ? "first owner" : "hand-over");
                }
            }
        }

        private string Deliver(Commit commit)
        {
            if (!Fails(0.3))
            {
                _commits.Remove(commit);
            }

            var present = _scene.Described?.Members.Find(member => member.MemberId == commit.MemberId)?.MemberEpoch
                ?? 0;
            var epoch = _mistake == Mistake.AnyEarlierEpochCommits ? Math.Max(commit.Epoch, present) : commit.Epoch;
            var error = _scene.Commit(commit.MemberId, epoch, commit.Partition, ++_numbers);
            Count($"commit {error}");
            if (error == ErrorCode.None)
            {
                Assert.True(
                    commit.Tenure >= _committed.GetValueOrDefault(commit.Partition).Tenure,
                    $"{commit.By.Name}@{commit.Epoch} has overwritten a later owner's commit of {_scene.Show([commit.Partition])}."
                );
                _committed[commit.Partition] = (commit.Tenure, _numbers);
            }

            return $"a commit of {commit.By.Name}@{commit.Epoch} arrives: {error}";
        }

        private void Check()
        {
            _zombies.RemoveWhere(reader => reader.Owned.Count == 0);
            _zombies.UnionWith(
                _readers.Where(r => r.Owned.Count > 0 && !_scene.Shard.HasMember(ConsumerScene.GroupId, r.MemberId))
            );
            var owned = _readers.Except(_zombies).SelectMany(reader => reader.Owned).Where(Exists).ToList();
            Assert.True(owned.Count == owned.Distinct().Count(), "A partition has two owners.");
            foreach (var reader in _readers.OfType<NewReader>().Where(reader => reader.Epoch > 0))
            {
                Assert.True(
                    reader.Epoch >= _epochs.GetValueOrDefault(reader),
                    $"The epoch of {reader.Name} has fallen."
                );
                _epochs[reader] = reader.Epoch;
            }

            Assert.All(_committed.Where(c => Exists(c.Key)), c =>
                Assert.Equal(c.Value.Offset, _scene.Committed(c.Key))
            );
            var kind = _scene.Shard.KindOf(ConsumerScene.GroupId);
            Count($"{_kind} to {kind}");
            _kind = kind;
        }

        private bool Exists(TopicIdPartition partition) => _scene.NameOf(partition.TopicId) is not null;

        // Long enough for crashed members to expire, and for a few rebalances after that.
        private void Calm()
        {
            _isCalm = true;
            for (var round = 0; round < 100; round++)
            {
                foreach (var reader in _readers)
                {
                    reader.Revoke();
                    reader.Step();
                    Check();
                }

                _scene.Pass(2000);
            }

            Events.Add(
                $"{_scene.State}: {string.Join(", ", _readers.Select(r => $"{r.Name}@{r.Epoch} {r.Error} {r.Reads}"))}"
            );
            var subscribed = _readers
                .SelectMany(reader => reader.Subscribed)
                .Distinct()
                .SelectMany(_scene.PartitionsIn);
            Assert.Equal(
                _scene.Show(subscribed),
                _scene.Show(_readers.SelectMany(reader => reader.Owned).Where(Exists))
            );
            Assert.All(_readers, r =>
                Assert.Empty(r.Owned.Where(Exists).Except(r.Subscribed.SelectMany(_scene.PartitionsIn)))
            );
            if (_readers.Count > 0)
            {
                Assert.Equal(
                    _readers.Exists(reader => reader is NewReader) ? "consumer Stable" : "classic Stable",
                    _scene.State
                );
            }
        }
    }
}
