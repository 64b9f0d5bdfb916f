using FlyMQ.Http;
using FlyMQ.Protocol;
using FlyMQ.Registry;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace FlyMQ.Admin.Routing;

/// <summary>Ends a request with a problem.</summary>
internal sealed class ApiException(HttpProblem problem) : Exception(problem.Detail)
{
    public HttpProblem Problem => problem;

    /// <summary>Trying again can help.</summary>
    public bool IsTransient => problem.Status == Status503ServiceUnavailable;

    public static ApiException Bad(string detail) => new(new HttpProblem(Status400BadRequest, detail));

    /// <param name="about">The subject of the request, such as "The topic orders".</param>
    /// <param name="message">The broker's message, if its answer has one.</param>
    public static ApiException Of(ErrorCode error, string about, string? message = null) =>
        new(
            new HttpProblem(StatusOf(error), KafkaWords.Plain(Explain(error, about, message)))
            {
                Error = error.KafkaName(),
            }
        );

    /// <summary>A refusal of the schema registry, with the statuses of this API.</summary>
    public static ApiException Of(RegistryError error) =>
        new(
            new HttpProblem(
                error.Code switch
                {
                    RegistryError.SubjectSoftDeleted
                    or RegistryError.SubjectNotSoftDeleted
                    or RegistryError.VersionSoftDeleted
                    or RegistryError.VersionNotSoftDeleted
                    or RegistryError.NotPermitted
                    or RegistryError.Referenced => Status409Conflict,
                    RegistryError.TooLarge => Status413PayloadTooLarge,
                    RegistryError.Timeout or RegistryError.NoLeader => Status503ServiceUnavailable,
                    _ => error.Status == Status422UnprocessableEntity ? Status400BadRequest : error.Status,
                },
                error.Message
            )
            {
                // It tells a missing subject from a missing route.
                Error =
                    error.Status == Status404NotFound && error.Code <= RegistryError.SchemaNotFound
                        ? ErrorCode.ResourceNotFound.KafkaName()
                        : null,
            }
        );

    /// <inheritdoc cref="Of(ErrorCode, string, string?)"/>
    public static void ThrowIf(ErrorCode error, string about, string? message = null)
    {
        if (error != ErrorCode.None)
        {
            throw Of(error, about, message);
        }
    }

    public static string Explain(ErrorCode error, string about, string? message) =>
        error switch
        {
            ErrorCode.SecurityDisabled => "This broker has no access rules. Start it with authorization.enabled.",
            ErrorCode.GroupIdNotFound => $"{about} does not exist.",
            _ when !string.IsNullOrEmpty(message) => message,
            _ when StatusOf(error) == Status404NotFound => $"{about} does not exist.",
            _ when StatusOf(error) == Status403Forbidden => $"{about} needs a right that this user lacks.",
            ErrorCode.NonEmptyGroup or ErrorCode.UnknownMemberId => $"{about} has members. Stop its consumers first.",
            ErrorCode.TopicDeletionDisabled => "This broker does not allow topics to be deleted (topics.allow_delete).",
            ErrorCode.NotEnoughReplicas => $"{about} has fewer replicas in sync than min.insync.replicas.",
            _ when error.IsRetriable() => $"{about} is not available now ({error.KafkaName()}). Try again.",
            _ => $"{about} was refused with {error.KafkaName()}.",
        };

    private static int StatusOf(ErrorCode error) =>
        error switch
        {
            ErrorCode.TopicAuthorizationFailed
            or ErrorCode.GroupAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed
            or ErrorCode.TransactionalIdAuthorizationFailed => Status403Forbidden,
            ErrorCode.UnknownTopicOrPartition
            or ErrorCode.UnknownTopicId
            or ErrorCode.GroupIdNotFound
            or ErrorCode.ResourceNotFound
            or ErrorCode.BrokerIdNotRegistered
            or ErrorCode.TransactionalIdNotFound => Status404NotFound,
            ErrorCode.TopicAlreadyExists
            or ErrorCode.NonEmptyGroup
            or ErrorCode.UnknownMemberId
            or ErrorCode.SecurityDisabled
            or ErrorCode.TopicDeletionDisabled
            or ErrorCode.PolicyViolation
            or ErrorCode.InvalidTxnState => Status409Conflict,
            ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => Status413PayloadTooLarge,
            ErrorCode.ThrottlingQuotaExceeded => Status429TooManyRequests,
            ErrorCode.UnknownServerError => Status500InternalServerError,
            _ => error.IsRetriable() ? Status503ServiceUnavailable : Status400BadRequest,
        };
}
