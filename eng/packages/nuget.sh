#!/usr/bin/env bash
# Makes the NuGet packages from the sources: the two .NET tools, and the libraries for queues, for tests and for Aspire.
source "$(dirname "$0")/prelude.sh"

pack() { dotnet pack "src/$1" -c Release -o "$dist" -v quiet -tl:off "${@:2}"; }
for tool in FlyMQ.Server FlyMQ.Cli; do
  # The lock file needs the project's runtimes, but with them the SDK would make a package for each.
  dotnet restore "src/$tool" -v quiet
  pack $tool --no-restore -p:FlyMQTool=true -p:RuntimeIdentifiers=
done
pack FlyMQ.Queues
pack FlyMQ.Testing
pack FlyMQ.Aspire.Hosting
