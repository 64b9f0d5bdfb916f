namespace FlyMQ.Base.ProtobufWire;

/// <summary>Bounds the work of a <see cref="ProtobufReader"/>. Its methods throw to end the reading.</summary>
public interface IWireLimits
{
    /// <summary>Called before each tag, also inside groups.</summary>
    void SpendOnTag();

    /// <summary>The reader recurses for each group, so this has to bound the depth.</summary>
    /// <param name="depth">1 for the outermost group.</param>
    void EnterGroup(int depth);
}
