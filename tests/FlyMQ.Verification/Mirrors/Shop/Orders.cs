using Avro;
using Avro.Generic;

namespace FlyMQ.Verification.Mirrors.Shop;

/// <summary>Orders in Avro. Their versions swap two numbers on the wire, so a wrong schema reads a wrong order.</summary>
internal static class Orders
{
    private const int OrdersOfVersion = 60,
        FirstAccount = 900_000;

    public static GenericRecord Of(string site, int number)
    {
        var version = number / OrdersOfVersion;
        string[] names = version % 2 == 0 ? ["amount", "account"] : ["account", "amount"];
        var schema = $$"""
            {"type": "record", "name": "Order", "fields": [
              {"name": "{{names[0]}}", "type": "int"}, {"name": "{{names[1]}}", "type": "int"},
              {"name": "note_{{site}}_{{version}}", "type": "string", "default": ""}]}
            """;
        var order = new GenericRecord((RecordSchema)Schema.Parse(schema));
        order.Add("amount", number);
        order.Add("account", FirstAccount + number);
        order.Add($"note_{site}_{version}", site);
        return order;
    }

    /// <param name="key">As "site number".</param>
    public static void Check(string key, GenericRecord order)
    {
        var (site, number) = (key.Split(' ')[0], int.Parse(key.Split(' ')[1]));
        Assert.Equal((number, FirstAccount + number), ((int)order["amount"], (int)order["account"]));
        Assert.Equal(site, order[$"note_{site}_{number / OrdersOfVersion}"]);
    }
}
