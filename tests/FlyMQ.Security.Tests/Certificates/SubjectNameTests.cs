using System.Security.Cryptography.X509Certificates;
using FlyMQ.Security.Certificates;

namespace FlyMQ.Security.Tests.Certificates;

public sealed class SubjectNameTests
{
    [Fact]
    public void A_subject_is_written_as_Java_writes_it()
    {
        // The builder encodes the last part first.
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName("Anna Blume");
        subject.AddEmailAddress("a@b.c");
        subject.AddOrganizationalUnitName(" sales");
        subject.AddOrganizationName("Example, \"Inc\"");
        subject.AddCountryOrRegion("DE");
        Assert.Equal(@"CN=Anna Blume,1.2.840.113549.1.9.1=#16056140622e63,OU=\ sales,O=Example\, \""Inc\"",C=DE", SubjectName.Of(subject.Build()));
    }

    [Theory]
    [InlineData("svc=a#1", @"CN=svc\=a\#1")]
    [InlineData("#a+<b>;\\", @"CN=\#a\+\<b\>\;\\")]
    [InlineData("  a b  ", @"CN=\ \ a b\ \ ")]
    [InlineData("\ra\r", "CN=\\\ra\\\r")]
    [InlineData("a\0b", @"CN=a\00b")]
    public void A_value_is_escaped_as_Java_escapes_it(string value, string expected)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(value);
        Assert.Equal(expected, SubjectName.Of(subject.Build()));
    }

    [Fact]
    public void A_printable_string_may_have_characters_that_its_standard_forbids() =>
        Assert.Equal("CN=*.a_b", SubjectName.Of(new X500DistinguishedName(Convert.FromHexString("3010310e300c060355040313052a2e615f62"))));

    [Fact]
    public void A_certificate_without_a_subject_has_an_empty_one() => Assert.Equal("", SubjectName.Of(new X500DistinguishedName("")));
}
