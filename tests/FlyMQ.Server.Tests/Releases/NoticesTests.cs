using System.Text.Json.Nodes;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Server.Tests.Releases;

public sealed class NoticesTests
{
    // It also fails for a new package without a known licence, long before a release does.
    [Fact]
    public async Task The_notices_name_each_library_of_the_programs_and_have_the_texts_of_their_licences()
    {
        string[] projects = ["FlyMQ.Server", "FlyMQ.Cli"];

        var run = await ProgramRun.OfAsync(Path.Combine(Repository.Root, "eng/packages/notices.sh"), projects);

        var libraries =
            from project in projects
            let locked = JsonNode.Parse(File.ReadAllText($"{Repository.Root}/src/{project}/packages.lock.json"))!
            from library in locked["dependencies"]!["net11.0"]!.AsObject()
            where library.Value!["resolved"] is not null && library.Key != "Microsoft.NET.ILLink.Tasks"
            select $"\n{library.Key}";
        string[] texts =
        [
            "This product includes software developed at\nThe Apache Software Foundation",
            "Copyright 2010-2016 Mike Bostock",
            "Copyright (c) 2017, Baidu Inc.",
            "SIL OPEN FONT LICENSE",
            "Google, Inc. and Snappier Authors\n\nThe text of Google.Api.CommonProtos",
            "Google LLC\n\nRedistribution and use in source and binary forms",
            "Permission is hereby granted, free of charge",
            "TERMS AND CONDITIONS FOR USE, REPRODUCTION, AND DISTRIBUTION",
        ];
        var notices = run.Succeeded().Output;
        Assert.All(libraries.Concat(texts), text => Assert.Contains(text, notices, StringComparison.Ordinal));
    }
}
