using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FlyMQ.Admin.Contracts;

/// <summary>Reads and writes the bodies of the admin API that are internal types. The public ones are in <see cref="AdminJson"/>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    GenerationMode = JsonSourceGenerationMode.Metadata,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(Page<SubjectInfo>))]
[JsonSerializable(typeof(Page<SchemaVersionInfo>))]
[JsonSerializable(typeof(SchemaDetail))]
[JsonSerializable(typeof(NewSchema))]
[JsonSerializable(typeof(ImportSchema))]
[JsonSerializable(typeof(RegisteredSchema))]
[JsonSerializable(typeof(SchemaCheck))]
[JsonSerializable(typeof(SchemaComparison))]
[JsonSerializable(typeof(ChangeSchemaSettings))]
[JsonSerializable(typeof(RestoreRequest))]
[JsonSerializable(typeof(RestoreResult))]
[JsonSerializable(typeof(Page<RestoreTime>))]
[JsonSerializable(typeof(HoldElection))]
[JsonSerializable(typeof(ElectionResult))]
[JsonSerializable(typeof(Page<LogLevelInfo>))]
[JsonSerializable(typeof(ChangeLogLevels))]
[JsonSerializable(typeof(BatchIndex))]
[JsonSerializable(typeof(ProducedBatches))]
[JsonSerializable(typeof(EncodedRecords))]
[JsonSerializable(typeof(Page<OpenTransactionInfo>))]
[JsonSerializable(typeof(TieringInfo))]
[JsonSerializable(typeof(Page<TrashInfo>))]
[JsonSerializable(typeof(BackupResult))]
[JsonSerializable(typeof(AdoptStranger))]
[JsonSerializable(typeof(AdoptionResult))]
[JsonSerializable(typeof(GroupDiagnosis))]
[JsonSerializable(typeof(RedriveLetters))]
[JsonSerializable(typeof(RedriveResult))]
[JsonSerializable(typeof(Page<DeadJob>))]
[JsonSerializable(typeof(ChooseDeadJobs))]
[JsonSerializable(typeof(DeadJobsResult))]
[JsonSerializable(typeof(QueueInfo))]
[JsonSerializable(typeof(Page<QueueRecord>))]
[JsonSerializable(typeof(CreateMirror))]
[JsonSerializable(typeof(ChangeMirror))]
[JsonSerializable(typeof(MirrorPlan))]
[JsonSerializable(typeof(Page<MirrorInfo>))]
[JsonSerializable(typeof(MirrorStatus))]
[JsonSerializable(typeof(PromoteMirror))]
[JsonSerializable(typeof(MirrorPromotion))]
public sealed partial class AdminBodies : JsonSerializerContext
{
    /// <summary>Knows the public bodies too.</summary>
    public static IJsonTypeInfoResolver All => JsonTypeInfoResolver.Combine(AdminJson.Default, Default);

    /// <returns>Null if the type is no body, public or internal.</returns>
    public static JsonTypeInfo? Of(Type type) => AdminJson.Default.GetTypeInfo(type) ?? Default.GetTypeInfo(type);
}
