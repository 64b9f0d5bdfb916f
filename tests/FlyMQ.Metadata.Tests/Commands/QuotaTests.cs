using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Tests.Commands;

public sealed class QuotaTests
{
    private static readonly QuotaEntity Anna = new("anna", null, null);

    private readonly Some _some = new();
    private ClusterImage _image = ClusterImage.Empty;

    private ErrorCode Alter(QuotaEntity entity, params (string Key, double? Value)[] values)
    {
        var (image, result) = MetadataStateMachine.Apply(_image, new AlterClientQuotas(_some.Id(), [new QuotaChange(entity, [.. values])]) { Limits = ImageLimits.Plenty });
        _image = image;
        return result.Items[0].Error;
    }

    [Fact]
    public void Quotas_are_set_one_by_one_and_an_entity_without_any_is_gone()
    {
        Assert.Equal(ErrorCode.None, Alter(Anna, ("producer_byte_rate", 1000), ("request_percentage", 12.5)));
        Assert.Equal(ErrorCode.None, Alter(new("anna", QuotaEntity.Default, null), ("producer_byte_rate", 5)));
        Assert.Equal(ErrorCode.None, Alter(Anna, ("producer_byte_rate", 2000)));
        Assert.Equal([("producer_byte_rate", 2000.0), ("request_percentage", 12.5)], _image.QuotasOf(Anna).Select(q => (q.Key, q.Value)));
        Assert.Equal(["user=anna", "user=anna,client-id=<default>"], _image.Quotas.Keys.Select(e => e.ToString()));

        Assert.Equal(ErrorCode.None, Alter(Anna, ("producer_byte_rate", null), ("request_percentage", null)));
        Assert.Equal(ErrorCode.None, Alter(new("anna", QuotaEntity.Default, null), ("producer_byte_rate", null)));
        Assert.Empty(_image.Quotas);
        Assert.Equal(0, _image.ConfigBytes);
    }

    [Fact]
    public void An_image_with_two_spellings_of_an_address_is_read_with_one()
    {
        Alter(new(null, null, "0:0:0:0:0:0:0:1"), ("connection_creation_rate", 5));
        Alter(new(null, null, "::1"), ("connection_creation_rate", 6));
        Alter(new(null, null, "10.0.1"), ("connection_creation_rate", 7));
        Alter(new(null, null, QuotaEntity.Default), ("connection_creation_rate", 8));
        var read = ImageCodec.Decode(ImageCodec.Encode(_image).Span);
        Assert.Equal(["ip=<default>: 8", "ip=10.0.0.1: 7", "ip=::1: 6"], read.Quotas.Select(q => $"{q.Key}: {q.Value["connection_creation_rate"]}"));
    }

    [Fact]
    public void Quotas_that_stay_as_they_are_stay_the_same_object()
    {
        Alter(Anna, ("producer_byte_rate", 1000));
        var before = _image.Quotas;
        Alter(Anna, ("producer_byte_rate", 1000), ("consumer_byte_rate", null));
        Assert.Same(before, _image.Quotas);
    }

    [Fact]
    public void Quotas_share_the_bound_of_configurations()
    {
        var accepted = 0;
        while (Alter(new($"{accepted}{new string('n', 500_000)}", null, null), ("producer_byte_rate", 1)) == ErrorCode.None && accepted < 1000)
        {
            accepted++;
        }

        Assert.InRange(accepted, 50, 70);
    }

    [Fact]
    public void Quotas_are_in_a_snapshot()
    {
        Alter(Anna, ("producer_byte_rate", 1000));
        Alter(new(null, null, QuotaEntity.Default), ("connection_creation_rate", 7));
        var read = ImageCodec.Decode(ImageCodec.Encode(_image).Span);
        Assert.Equal(_image.Quotas.Keys, read.Quotas.Keys);
        Assert.Equal([7.0, 1000.0], read.Quotas.Values.SelectMany(q => q.Values));
        Assert.Equal(_image.ConfigBytes, read.ConfigBytes);
    }
}
