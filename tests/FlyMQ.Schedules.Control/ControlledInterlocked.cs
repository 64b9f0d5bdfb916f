namespace FlyMQ.Schedules.Control;

/// <summary>Stands in for the generic methods of <see cref="Interlocked"/>, which Coyote knows only for classes.</summary>
/// <remarks>They are atomic, because Coyote changes threads only at calls that it knows.</remarks>
public static class ControlledInterlocked
{
    public static T Exchange<T>(ref T location, T value)
    {
        LetOthersRun<T>();
        (var before, location) = (location, value);
        return before;
    }

    public static T CompareExchange<T>(ref T location, T value, T comparand)
    {
        LetOthersRun<T>();
        var before = location;
        var isSame = typeof(T).IsValueType ? Equals(before, comparand) : ReferenceEquals(before, comparand);
        location = isSame ? value : before;
        return before;
    }

    private static void LetOthersRun<T>()
    {
        if (!typeof(T).IsValueType)
        {
            var unused = 0;
            Interlocked.Exchange(ref unused, 0);
        }
    }
}
