using System.Buffers.Binary;
using System.Text.Unicode;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Avro;

/// <summary>Reads one value by the schema that it was written with, and writes it to the work's output.</summary>
internal ref struct AvroDecoder(ReadOnlySpan<byte> payload, ValueWork work)
{
    private readonly JsonOutput _output = work.Output;
    private ValueReader _reader = new(payload, work);

    public void ReadWhole(AvroType type)
    {
        Read(type);
        if (_reader.Left > 0)
        {
            throw work.Refusal($"the value ends after {_reader.Position} of {_reader.Position + _reader.Left} bytes");
        }
    }

    private void Read(AvroType type)
    {
        switch (type.Kind)
        {
            case AvroKind.Null:
                _output.Raw("null"u8);
                break;
            case AvroKind.Boolean:
                var flag = _reader.Take(1)[0];
                _output.Boolean(flag <= 1 ? flag == 1 : throw work.Refusal($"{flag} is no boolean"));
                break;
            case AvroKind.Int or AvroKind.Long:
                ReadInteger(type);
                break;
            case AvroKind.Float:
                _output.Number(BinaryPrimitives.ReadSingleLittleEndian(_reader.Take(sizeof(float))));
                break;
            case AvroKind.Double:
                _output.Number(BinaryPrimitives.ReadDoubleLittleEndian(_reader.Take(sizeof(double))));
                break;
            case AvroKind.String:
                ReadString();
                break;
            case AvroKind.Bytes or AvroKind.Fixed:
                ReadBytes(type);
                break;
            case AvroKind.Enum:
                _output.Text(type.Symbols[ReadIndex(type, type.Symbols.Count, "symbol")]);
                break;
            case AvroKind.Record:
                ReadRecord(type);
                break;
            case AvroKind.Union:
                ReadUnion(type);
                break;
            case AvroKind.Array:
                _output.OpenArray();
                ReadBlocks(type);
                _output.CloseArray();
                break;
            default:
                _output.OpenObject();
                ReadBlocks(type);
                _output.CloseObject();
                break;
        }
    }

    private void ReadInteger(AvroType type)
    {
        var number = _reader.ZigZag();
        if (type.Kind == AvroKind.Int && number != (int)number)
        {
            throw work.Refusal($"{number} is no int");
        }

        if (!_output.IsMuted && (type.Logical as AvroTime)?.Print(number) is { } time)
        {
            _output.Text(time);
        }
        else
        {
            _output.Number(number);
        }
    }

    private void ReadString()
    {
        var text = _reader.Take(_reader.ZigZag());
        _output.Text(Utf8.IsValid(text) ? text : throw work.Refusal("a string is not UTF-8"));
    }

    private void ReadBytes(AvroType type)
    {
        var bytes = _reader.Take(type.Kind == AvroKind.Fixed ? type.Size : _reader.ZigZag());
        if (!_output.IsMuted && type.Logical is AvroDecimal number)
        {
            _output.Raw(number.Print(bytes, work));
        }
        else
        {
            _output.Bytes(bytes);
        }
    }

    private int ReadIndex(AvroType type, int count, string what) =>
        _reader.ZigZag() is var index && index >= 0 && index < count
            ? (int)index
            : throw work.Refusal($"the {type} has no {what} {index}");

    private void ReadRecord(AvroType type)
    {
        _output.OpenObject();
        foreach (var (name, field) in type.Fields)
        {
            work.Enter(name);
            _output.Name(name);
            Read(field.Type);
            work.Leave();
        }

        _output.CloseObject();
    }

    private void ReadUnion(AvroType union)
    {
        var branch = union.Branches.GetAt(ReadIndex(union, union.Branches.Count, "branch")).Value;
        if (branch.Kind == AvroKind.Null || union.SoleBranch is not null)
        {
            Read(branch);
            return;
        }

        _output.OpenObject();
        _output.Name(branch.BranchName);
        Read(branch);
        _output.CloseObject();
    }

    private void ReadBlocks(AvroType type)
    {
        var index = 0L;
        for (long count; (count = _reader.ZigZag()) != 0; )
        {
            // A negative count is followed by the block's size, by which some readers skip it.
            long? size = count < 0 ? _reader.ZigZag() : null;
            var start = _reader.Position;
            for (; count != 0; count -= Math.Sign(count))
            {
                work.Enter(index++);
                if (type.Kind == AvroKind.Map)
                {
                    ReadString();
                    _output.EndName();
                }

                Read(type.Element!);
                work.Leave();
            }

            if (size is not null && size != _reader.Position - start)
            {
                throw work.Refusal($"a block has {_reader.Position - start} bytes, and says {size}");
            }
        }
    }
}
