using System.Collections.Concurrent;

namespace FlyMQ.Verification.Mirrors.Shop;

/// <summary>How often the applications have handled each record, at all sites together. Any thread.</summary>
internal sealed class ShopWork
{
    private readonly ConcurrentDictionary<(string Topic, string Key), int> _times = [];

    public void Note(string topic, string key) => _times.AddOrUpdate((topic, key), 1, (_, times) => times + 1);

    public int TimesOf(string topic, string key) => _times.GetValueOrDefault((topic, key));

    public List<string> KeysOf(string topic) =>
        [.. _times.Keys.Where(each => each.Topic == topic).Select(each => each.Key)];
}
