using System.Buffers.Binary;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tests.Commands;

public sealed class UserTests
{
    private readonly Some _some = new();
    private ClusterImage _image = ClusterImage.Empty;

    private static ScramCredential Credential(ScramMechanism mechanism, byte mark = 1) => new(mechanism, 4096, [mark, 2], [3, 4], [5, 6]);

    private ErrorCode Alter(string user, ScramMechanism mechanism, ScramCredential? credential)
    {
        var (image, result) = MetadataStateMachine.Apply(_image, new AlterScramCredentials(_some.Id(), [new ScramChange(user, mechanism, credential)]) { Limits = ImageLimits.Plenty });
        _image = image;
        return result.Items[0].Error;
    }

    [Fact]
    public void A_user_begins_with_the_first_credential_and_ends_with_the_last()
    {
        Assert.Equal(ErrorCode.None, Alter("anna", ScramMechanism.Sha512, Credential(ScramMechanism.Sha512)));
        Assert.Equal(ErrorCode.None, Alter("anna", ScramMechanism.Sha256, Credential(ScramMechanism.Sha256)));
        Assert.Equal([ScramMechanism.Sha256, ScramMechanism.Sha512], _image.UserOrNull("anna")!.Credentials.Select(c => c.Mechanism));

        Assert.Equal(ErrorCode.None, Alter("anna", ScramMechanism.Sha256, Credential(ScramMechanism.Sha256, mark: 9)));
        Assert.Equal([9, 2], _image.UserOrNull("anna")!.CredentialOrNull(ScramMechanism.Sha256)!.Salt);

        Assert.Equal(ErrorCode.None, Alter("anna", ScramMechanism.Sha256, null));
        Assert.Equal(ErrorCode.ResourceNotFound, Alter("anna", ScramMechanism.Sha256, null));
        Assert.Equal(ErrorCode.None, Alter("anna", ScramMechanism.Sha512, null));
        Assert.Empty(_image.Users);
        Assert.Equal(0, _image.ConfigBytes);
    }

    [Fact]
    public void Users_share_the_bound_of_configurations_and_make_room_when_they_are_removed()
    {
        var name = new string('n', 500_000);
        var accepted = 0;
        while (Alter($"{accepted}{name}", ScramMechanism.Sha256, Credential(ScramMechanism.Sha256)) == ErrorCode.None && accepted < 1000)
        {
            accepted++;
        }

        Assert.InRange(accepted, 50, 70);
        Assert.Equal(ErrorCode.None, Alter($"0{name}", ScramMechanism.Sha256, null));
        Assert.Equal(ErrorCode.None, Alter($"again{name}", ScramMechanism.Sha256, Credential(ScramMechanism.Sha256)));
    }

    [Fact]
    public void Users_are_in_a_snapshot_and_a_snapshot_from_before_there_were_users_has_none()
    {
        _image = Some.Apply(_image, _some.Broker(1), _some.Topic("t", [1]));
        var old = WithoutUsers(ImageCodec.Encode(_image).ToArray());
        Assert.Equal(["t"], ImageCodec.Decode(old).Topics.Keys);
        Assert.Empty(ImageCodec.Decode(old).Users);

        Alter("anna", ScramMechanism.Sha512, Credential(ScramMechanism.Sha512));
        var read = ImageCodec.Decode(ImageCodec.Encode(_image).Span);
        var credential = Assert.Single(Assert.Single(read.Users).Value.Credentials);
        Assert.Equal((ScramMechanism.Sha512, 4096), (credential.Mechanism, credential.Iterations));
        Assert.Equal([1, 2, 3, 4, 5, 6], credential.Salt.Concat(credential.StoredKey).Concat(credential.ServerKey));
        Assert.Equal(_image.ConfigBytes, read.ConfigBytes);
    }

    [Fact]
    public void A_snapshot_keeps_when_a_user_was_created_and_which_credentials_are_initial()
    {
        Alter("anna", ScramMechanism.Sha256, Credential(ScramMechanism.Sha256) with { IsInitial = true });
        var created = _image.Version;
        Alter("anna", ScramMechanism.Sha512, Credential(ScramMechanism.Sha512));

        var anna = ImageCodec.Decode(ImageCodec.Encode(_image).Span).UserOrNull("anna")!;
        Assert.Equal(created, anna.CreatedAt);
        Assert.Equal([true, false], anna.Credentials.Select(c => c.IsInitial));
    }

    /// <summary>The bytes that a release without users writes: the empty list and the empty secret at the end are not there.</summary>
    private static byte[] WithoutUsers(byte[] snapshot)
    {
        const int lengthAt = 13;
        Assert.Equal([0, 0], snapshot[^6..^4]);
        var old = snapshot[..^2];
        BinaryPrimitives.WriteInt32LittleEndian(old.AsSpan(lengthAt), BinaryPrimitives.ReadInt32LittleEndian(old.AsSpan(lengthAt)) - 2);
        BinaryPrimitives.WriteUInt32LittleEndian(old.AsSpan(old.Length - 4), Crc32C.Compute(old.AsSpan(0, old.Length - 4)));
        return old;
    }
}
