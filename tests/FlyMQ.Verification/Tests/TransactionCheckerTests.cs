using FlyMQ.Verification.Model;
using FlyMQ.Verification.Transactions;

namespace FlyMQ.Verification.Tests;

/// <summary>The checker of transactions must find each kind of fault, and nothing else.</summary>
public sealed class TransactionCheckerTests
{
    private readonly Findings _findings = new(() => "");
    private readonly TransactionLedger _ledger;
    private readonly Transaction _transaction;

    public TransactionCheckerTests()
    {
        _ledger = new TransactionLedger(new LoadContext(_findings, new Tally()));
        _transaction = _ledger.Begin(writer: 0, [2, 1, 0, 0]);
    }

    /// <param name="seen">The partition and the index of each record that the reader sees.</param>
    [Theory]
    [InlineData("committed", "00 01 10", null)]
    [InlineData("committed", "", "Lost")]
    [InlineData("committed", "00 01", "Torn")]
    [InlineData("committed", "00 01 10 10", "Twice")]
    [InlineData("committed", "00 00 10", "Order")]
    [InlineData("unanswered", "00 01 10", null)]
    [InlineData("unanswered", "", null)]
    [InlineData("unanswered", "10", "Torn")]
    [InlineData("refused", "00 01 10", "Uncommitted")]
    [InlineData("aborted", "00 01 10", "Uncommitted")]
    [InlineData("aborted", "", null)]
    public void A_reader_sees_a_commit_whole_and_once_and_nothing_else(string end, string seen, string? wrong)
    {
        if (end != "aborted")
        {
            _ledger.SendCommit(_transaction);
        }

        if (end is "committed" or "refused")
        {
            _ledger.Witness(_transaction, end == "committed", "the answer");
        }

        Read(seen);

        Assert.Equal(wrong ?? "", string.Join(' ', _findings.Counts.Keys));
    }

    [Theory]
    [InlineData("00 01 10", "", "Lost")]
    [InlineData("", "00 01 10", "Uncommitted")]
    public void Two_readers_must_agree_on_a_commit_without_an_answer(string first, string second, string wrong)
    {
        _ledger.SendCommit(_transaction);

        Read(first);
        Read(second);

        Assert.Equal(wrong, string.Join(' ', _findings.Counts.Keys));
    }

    private void Read(string seen)
    {
        var reading = new CommittedReading(_ledger);
        foreach (var (offset, record) in seen.Split(' ', StringSplitOptions.RemoveEmptyEntries).Index())
        {
            reading.See(record[0] - '0', offset, _transaction.ValueOf(record[0] - '0', record[1] - '0'));
        }

        reading.End();
    }
}
