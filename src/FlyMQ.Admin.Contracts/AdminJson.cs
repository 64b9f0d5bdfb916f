using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>Reads and writes the bodies of the admin API.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    GenerationMode = JsonSourceGenerationMode.Metadata,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(ApiProblem))]
[JsonSerializable(typeof(ChangeResult))]
[JsonSerializable(typeof(Me))]
[JsonSerializable(typeof(ClusterInfo))]
[JsonSerializable(typeof(MovePlan))]
[JsonSerializable(typeof(StartMoves))]
[JsonSerializable(typeof(StartedMoves))]
[JsonSerializable(typeof(ThrottleMoves))]
[JsonSerializable(typeof(MoveProgress))]
[JsonSerializable(typeof(StopVerdict))]
[JsonSerializable(typeof(Overview))]
[JsonSerializable(typeof(AuditVerification))]
[JsonSerializable(typeof(Page<ClientConnectionInfo>))]
[JsonSerializable(typeof(Page<SlowRequestInfo>))]
[JsonSerializable(typeof(Page<TopicInfo>))]
[JsonSerializable(typeof(Page<PartitionInfo>))]
[JsonSerializable(typeof(Page<ConfigInfo>))]
[JsonSerializable(typeof(CreateTopic))]
[JsonSerializable(typeof(CreatedTopic))]
[JsonSerializable(typeof(ChangeConfigs))]
[JsonSerializable(typeof(AddPartitions))]
[JsonSerializable(typeof(PurgeTopic))]
[JsonSerializable(typeof(PurgeResult))]
[JsonSerializable(typeof(RecordPage))]
[JsonSerializable(typeof(ProduceRecords))]
[JsonSerializable(typeof(ProduceResult))]
[JsonSerializable(typeof(Page<GroupInfo>))]
[JsonSerializable(typeof(GroupDetail))]
[JsonSerializable(typeof(Page<GroupOffset>))]
[JsonSerializable(typeof(LagHistory))]
[JsonSerializable(typeof(ResetOffsets))]
[JsonSerializable(typeof(ResetResult))]
[JsonSerializable(typeof(Page<TransactionInfo>))]
[JsonSerializable(typeof(Page<ProducerInfo>))]
[JsonSerializable(typeof(AbortTransaction))]
[JsonSerializable(typeof(Page<UserInfo>))]
[JsonSerializable(typeof(SetPassword))]
[JsonSerializable(typeof(Page<AclInfo>))]
[JsonSerializable(typeof(CreateAcls))]
[JsonSerializable(typeof(AclChange))]
[JsonSerializable(typeof(Page<QuotaInfo>))]
public sealed partial class AdminJson : JsonSerializerContext;
