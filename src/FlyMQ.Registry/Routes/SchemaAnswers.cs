using System.Text;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Registry.Routes;

/// <summary>Answers with one schema, in the form that the parameter <c>format</c> asks for.</summary>
internal sealed class SchemaAnswers(SchemaWork work)
{
    /// <summary>The bytes that a schema has in an answer, about.</summary>
    public static long BytesOf(StoredSchema schema) => schema.TextBytes + schema.Bytes;

    /// <summary>The schema with its id and its fields.</summary>
    /// <param name="version">The version that has it; null if the request names none.</param>
    public async Task WholeAsync(RegistryCall call, SchemaImage image, int id, SubjectVersion? version)
    {
        var text = await TextAsync(call, image, image.Schemas[id]).ConfigureAwait(false);
        await call
            .Answer.ObjectAsync(json =>
            {
                if (version is { } use)
                {
                    RegistryAnswer.WriteVersion(json, use);
                }

                json.WriteNumber("id", id);
                RegistryAnswer.WriteSchema(json, image.Schemas[id], text);
                if (version is { } deleted && image.VersionOrNull(deleted) is { IsDeleted: true })
                {
                    json.WriteBoolean("deleted", true);
                }
            })
            .ConfigureAwait(false);
    }

    /// <summary>Only the schema's text.</summary>
    public async Task PlainAsync(RegistryCall call, SchemaImage image, int id) =>
        await call
            .Answer.BytesAsync(await TextAsync(call, image, image.Schemas[id]).ConfigureAwait(false))
            .ConfigureAwait(false);

    private async ValueTask<byte[]> TextAsync(RegistryCall call, SchemaImage image, StoredSchema schema)
    {
        if (
            schema.Format != (byte)SchemaFormat.Protobuf
            || !string.Equals(call.Parameter("format"), "serialized", StringComparison.OrdinalIgnoreCase)
        )
        {
            await call.Answer.MakeRoomAsync(BytesOf(schema)).ConfigureAwait(false);
            return StoredTexts.BytesOf(schema);
        }

        // A descriptor spells out every name, so a short text does not tell its size.
        await call.Answer.MakeRoomAsync(long.MaxValue).ConfigureAwait(false);
        return await work.RunAsync(
                SchemaWork.TextBytesOf(image, schema),
                () => Encoding.ASCII.GetBytes(((ProtobufSchema)SchemaWork.Parse(image, schema)).Serialize()),
                call.Cancellation
            )
            .ConfigureAwait(false);
    }
}
