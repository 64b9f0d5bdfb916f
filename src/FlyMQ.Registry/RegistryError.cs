using FlyMQ.Schemas;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Registry;

/// <summary>A refusal of the registry, with the code that Confluent's clients know. The code begins with the HTTP status.</summary>
public sealed class RegistryError(int code, string message) : Exception(message)
{
    public const int Unauthorized = 40101,
        Forbidden = 40301,
        SubjectNotFound = 40401,
        VersionNotFound = 40402,
        SchemaNotFound = 40403,
        SubjectSoftDeleted = 40404,
        SubjectNotSoftDeleted = 40405,
        VersionSoftDeleted = 40406,
        VersionNotSoftDeleted = 40407,
        NoLevel = 40408,
        NoMode = 40409,
        Incompatible = 40901,
        InvalidSchema = 42201,
        InvalidVersion = 42202,
        InvalidLevel = 42203,
        InvalidMode = 42204,
        NotPermitted = 42205,
        Referenced = 42206,
        InvalidSubject = 42208,
        TooLarge = 42209,
        StoreFailed = 50001,
        Timeout = 50002,
        NoLeader = 50004;

    public int Code => code;

    public int Status => code > 999 ? code / 100 : code;

    public static RegistryError Of(SchemaException error) =>
        new(error.IsTooLarge ? TooLarge : InvalidSchema, $"Invalid schema: {error.Message}");

    public static RegistryError NoSubject(string subject) =>
        new(SubjectNotFound, $"Subject {Quote(subject)} not found.");

    public static RegistryError NoVersion(int? version) => new(VersionNotFound, $"Version {version ?? -1} not found.");
}
