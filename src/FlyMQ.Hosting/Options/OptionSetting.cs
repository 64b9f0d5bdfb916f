namespace FlyMQ.Hosting.Options;

/// <summary>A value that a source gives to a key.</summary>
public sealed record OptionSetting(OptionKey Key, string Text, string Source);
