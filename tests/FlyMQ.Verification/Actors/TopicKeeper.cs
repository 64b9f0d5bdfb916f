using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Actors;

/// <summary>Creates its share of the topics, and deletes them and creates them again under the same names.</summary>
internal sealed class TopicKeeper(Load load, int number, int keepers, Random random)
{
    private const short CreateVersion = 7, DeleteVersion = 6, MetadataVersion = 12;

    private readonly PatientClient _client = new(load, "keeper");

    public async Task CreateAllAsync()
    {
        for (var topic = number; topic < load.Topics.Count; topic += keepers)
        {
            load.Topics[topic] = await CreateAsync(topic, incarnation: 1);
        }
    }

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Task.Delay(random.Next(100, 2000), CancellationToken.None);
            await load.RestAsync(random, times: 100, stop);
            var topic = load.Topics[(random.Next(load.Topics.Count / keepers) * keepers) + number];
            if (topic is { IsEvidence: false } && !load.IsLasting(topic) && !stop.IsCancellationRequested)
            {
                await load.TopicChanges.WaitAsync(CancellationToken.None);
                await CreateAgainAsync(topic);
                load.TopicChanges.Release();
            }
        }
    }

    private async Task CreateAgainAsync(TopicModel topic)
    {
        while (!topic.Close())
        {
            await Task.Delay(5);
        }

        topic.Delete();
        await DeleteAsync(topic);
        load.Topics[topic.Number] = null;
        load.Topics[topic.Number] = await CreateAsync(topic.Number, topic.Incarnation + 1);
    }

    private async Task<TopicModel> CreateAsync(int topic, int incarnation)
    {
        var profile = TopicProfile.Choose(random, load.TopicsMayExpire);
        profile = load.IsTiered ? profile with { IsTiered = true, SegmentMs = random.Next(1000, 4000) } : profile;
        var name = Topics.NameOf(topic);
        var request = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = name, NumPartitions = profile.Partitions, ReplicationFactor = (short)(load.Context.IsCluster ? -1 : 1),
                    Configs = [.. profile.Configs().Select(c => new CreateTopicsRequest.CreatableTopicConfig { Name = c.Key, Value = c.Value })],
                },
            ],
        };
        // After a connection that broke nobody knows whether the topic has been created.
        var isRepeated = false;
        var id = await _client.AskAsync<Guid>(async connection =>
        {
            var wasRepeated = isRepeated;
            isRepeated = true;
            var answer = (await connection.AskAsync(request, CreateVersion)).Topics[0];
            if (answer.ErrorCode == ErrorCode.TopicAlreadyExists && wasRepeated)
            {
                var metadata = await connection.AskAsync(new MetadataRequest { Topics = [new() { Name = name }], AllowAutoTopicCreation = false }, MetadataVersion);
                return metadata.Topics[0].ErrorCode == ErrorCode.None ? metadata.Topics[0].TopicId : null;
            }

            if (answer.ErrorCode != ErrorCode.None && !load.IsPassing(answer.ErrorCode))
            {
                load.Report(Wrong.Refused, $"{name} to be created", $"{answer.ErrorCode}: {answer.ErrorMessage}");
            }

            return answer.ErrorCode == ErrorCode.None ? answer.TopicId : null;
        });
        Interlocked.Increment(ref load.Tally.TopicsCreated);
        return new TopicModel(topic, name, incarnation, id, profile, load.Context);
    }

    private async Task DeleteAsync(TopicModel topic)
    {
        var byName = random.Next(2) == 0;
        var isRepeated = false;
        await _client.AskAsync<bool>(async connection =>
        {
            var wasRepeated = isRepeated;
            isRepeated = true;
            var request = new DeleteTopicsRequest { Topics = [byName ? new() { Name = topic.Name } : new() { TopicId = topic.Id }], TimeoutMs = 60_000 };
            var answer = (await connection.AskAsync(request, DeleteVersion)).Responses[0];
            var isGone = answer.ErrorCode is ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition && wasRepeated;
            if (answer.ErrorCode != ErrorCode.None && !isGone && !load.IsPassing(answer.ErrorCode))
            {
                load.Report(Wrong.Refused, $"{topic.Name} to be deleted", $"{answer.ErrorCode}: {answer.ErrorMessage}");
            }

            return answer.ErrorCode == ErrorCode.None || isGone ? true : null;
        });
    }
}
