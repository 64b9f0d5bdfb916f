using FlyMQ.Schedules.Control;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace FlyMQ.Schedules;

/// <summary>Makes a compiled assembly use stand-ins for those types of .NET that Coyote does not know.</summary>
internal static class StandIns
{
    private static readonly Dictionary<string, string> Names = new()
    {
        ["System.Threading.Lock"] = nameof(ControlledLock),
        ["System.Threading.Thread"] = nameof(ControlledThread),
        ["System.Threading.SemaphoreSlim"] = nameof(ControlledSemaphore),
        ["System.Threading.ManualResetEventSlim"] = nameof(ControlledEvent),
        ["System.Threading.Channels.Channel"] = nameof(ControlledChannel),
        ["System.Threading.Channels.Channel`1"] = "ControlledChannel`1",
        ["System.Threading.Channels.Channel`2"] = "ControlledChannel`2",
        ["System.Threading.Channels.ChannelReader`1"] = "ControlledChannel`1",
        ["System.Threading.Channels.ChannelWriter`1"] = "ControlledChannel`1",
    };

    public static void PutInto(ModuleDefinition module)
    {
        var interlocked = module.ImportReference(typeof(ControlledInterlocked));
        var named = module.ImportReference(typeof(ControlledLock).GetMethod(nameof(ControlledLock.Named)));
        var bodies = module.GetTypes().SelectMany(type => type.Methods).Where(method => method.HasBody);
        foreach (var body in bodies.Select(method => method.Body))
        {
            foreach (var step in body.Instructions.ToList())
            {
                if (step.Operand is GenericInstanceMethod { DeclaringType.Name: nameof(Interlocked) } exchange)
                {
                    exchange.ElementMethod.DeclaringType = interlocked;
                }
                else if (
                    step.Operand is MethodReference { Name: ".ctor", DeclaringType.FullName: "System.Threading.Lock" }
                    && step.Next.Operand is FieldReference field
                )
                {
                    (step.OpCode, step.Operand) = (OpCodes.Ldstr, NameOf(field));
                    body.GetILProcessor().InsertAfter(step, Instruction.Create(OpCodes.Call, named));
                }
            }
        }

        foreach (var type in module.GetTypeReferences())
        {
            if (Names.TryGetValue(type.FullName, out var name))
            {
                (type.Scope, type.Namespace, type.Name) = (interlocked.Scope, interlocked.Namespace, name);
            }
        }
    }

    /// <summary>The field of a property has that property's name.</summary>
    private static string NameOf(FieldReference field) =>
        $"{field.DeclaringType.Name}.{field.Name.TrimStart('<').Split('>')[0]}";
}
