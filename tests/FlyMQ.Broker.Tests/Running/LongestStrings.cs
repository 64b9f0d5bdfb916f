using System.Buffers;
using System.Collections;
using System.Reflection;
using FlyMQ.Protocol.Messages;

namespace FlyMQ.Broker.Tests.Running;

/// <summary>Makes requests whose strings are as long as the protocol allows. Each such string takes 64 KiB in the broker, four times as much as a connection.</summary>
internal static class LongestStrings
{
    public static readonly string Text = new('x', short.MaxValue);

    /// <summary>A frame with the longest client id.</summary>
    public static byte[] FrameOf<TRequest, TResponse>(IRequestMessage<TRequest, TResponse> request, short version)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var frame = new ArrayBufferWriter<byte>();
        Frame.WriteRequest(frame, version, 1, Text, request);
        return frame.WrittenSpan.ToArray();
    }

    /// <summary>The request as it is, with each of its strings lengthened, and with all of them lengthened. A handler may refuse the last at once, and keep the others.</summary>
    public static IEnumerable<(string Longest, byte[] Frame)> Variants<TRequest, TResponse>(Func<TRequest> make, short version)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var plain = FrameOf(make(), version);
        yield return ("client id", plain);
        List<int> lengthened = [];
        foreach (var (index, field) in StringsOf(make()).Index())
        {
            if (FrameWith([index]) is { } frame && frame.Length > plain.Length)
            {
                lengthened.Add(index);
                yield return (field.Name, frame);
            }
        }

        if (lengthened.Count > 1)
        {
            yield return ("all", FrameWith(lengthened)!);
        }

        byte[]? FrameWith(List<int> longest)
        {
            var request = make();
            var strings = StringsOf(request).ToList();
            longest.ForEach(i => strings[i].Lengthen());
            try
            {
                return FrameOf(request, version);
            }
            catch (UnsupportedFieldException)
            {
                // This version does not have the field.
                return null;
            }
        }
    }

    private static IEnumerable<(string Name, Action Lengthen)> StringsOf(object message)
    {
        foreach (var property in message.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(p => p.CanWrite))
        {
            if (property.PropertyType == typeof(string))
            {
                yield return (property.Name, () => property.SetValue(message, Text));
            }
            else if (property.GetValue(message) is List<string> { Count: > 0 } names)
            {
                yield return (property.Name, () => names[0] = Text);
            }
            else if (property.GetValue(message) is IList { Count: > 0 } list and not Array && list[0] is not ValueType)
            {
                foreach (var (name, lengthen) in StringsOf(list[0]!))
                {
                    yield return ($"{property.Name}.{name}", lengthen);
                }
            }
        }
    }
}
