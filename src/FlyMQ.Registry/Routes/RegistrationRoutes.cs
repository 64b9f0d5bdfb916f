using FlyMQ.Metadata.Acls;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Routes;

/// <summary>The routes that bring a schema: to register it, to look it up, or to check it.</summary>
internal sealed class RegistrationRoutes(RegistryStore store, SchemaAnswers answers, Registrations registrations)
{
    public IEnumerable<RegistryRoute> All =>
        [
            new("POST", "/subjects/{subject}/versions", RegisterAsync),
            new("POST", "/subjects/{subject}", LookUpAsync),
            new("POST", "/compatibility/subjects/{subject}/versions", CheckAsync),
            new("POST", "/compatibility/subjects/{subject}/versions/{version}", CheckAsync),
        ];

    private async Task RegisterAsync(RegistryCall call)
    {
        var subject = call.Subject;
        call.Rights.Require(AclOperation.Write, subject);
        var (request, settings) = await ReadAsync(call).ConfigureAwait(false);
        var (image, version, _) = await registrations
            .RegisterAsync(call.Caller, request, settings)
            .ConfigureAwait(false);
        await answers.WholeAsync(call, image, version.Id, new(subject, version.Number)).ConfigureAwait(false);
    }

    private async Task LookUpAsync(RegistryCall call)
    {
        var (subject, includesDeleted) = (call.Subject, call.Flag("deleted"));
        call.Rights.Require(AclOperation.Describe, subject);
        var (request, settings) = await ReadAsync(call).ConfigureAwait(false);
        if (!settings.Image.SubjectOf(subject).Versions.Values.Any(version => includesDeleted || !version.IsDeleted))
        {
            throw RegistryError.NoSubject(subject);
        }

        var candidate = await registrations
            .CandidateAsync(call.Caller, request with { Id = null }, settings)
            .ConfigureAwait(false);
        var purpose = includesDeleted ? SearchPurpose.LookUpDeleted : SearchPurpose.LookUp;
        var found = await registrations.FindAsync(call.Caller, candidate, settings, purpose).ConfigureAwait(false)
            ?? throw new RegistryError(
                RegistryError.SchemaNotFound,
                $"Schema not found in subject {SchemaException.Quote(subject)}."
            );
        await answers.WholeAsync(call, settings.Image, found.Id, new(subject, found.Number)).ConfigureAwait(false);
    }

    private async Task CheckAsync(RegistryCall call)
    {
        call.Rights.Require(AclOperation.Describe, call.Subject);
        var number = call.HasVersion ? call.Version : null;
        var (request, settings) = await ReadAsync(call).ConfigureAwait(false);
        var live = settings.Image.SubjectOf(call.Subject).Live;
        var older =
            !call.HasVersion ? live
            : number is null ? live.TakeLast(1)
            : [live.FirstOrDefault(version => version.Number == number) ?? throw RegistryError.NoVersion(number)];
        IReadOnlyList<string> problems;
        try
        {
            var candidate = await registrations
                .CandidateAsync(call.Caller, request with { Id = null }, settings)
                .ConfigureAwait(false);
            problems = await registrations.CheckAsync(call.Caller, candidate, settings, older).ConfigureAwait(false);
        }
        catch (SchemaException error) when (call.Flag("verbose") && !error.IsTooLarge)
        {
            problems = [RegistryError.Of(error).Message];
        }

        await call
            .Answer.ObjectAsync(json =>
            {
                json.WriteBoolean("is_compatible", problems.Count == 0);
                if (call.Flag("verbose"))
                {
                    json.WriteStartArray("messages");
                    problems.ToList().ForEach(json.WriteStringValue);
                    json.WriteEndArray();
                }
            })
            .ConfigureAwait(false);
    }

    private async Task<(SchemaRequest Request, RegistrySettings Settings)> ReadAsync(RegistryCall call)
    {
        var request = SchemaRequest.Read(await call.BodyAsync().ConfigureAwait(false));
        return (
            request,
            new RegistrySettings(await store.CurrentAsync(call.Cancellation).ConfigureAwait(false), call.Subject)
        );
    }
}
