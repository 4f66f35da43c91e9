#!/bin/sh
# Prints the folder of the ActiveMQ Artemis that `make peers` starts, and installs it from Maven if it is missing.
set -eu
version=2.40.0
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/artemis-$version"

mkdir -p "$(dirname "$prefix")"
exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
    rm -rf "$prefix"
    mvn --quiet --batch-mode dependency:copy -DoutputDirectory="$prefix" \
        -Dartifact="org.apache.activemq:apache-artemis:$version:tar.gz:bin" >&2
    tar -xzf "$prefix"/*.tar.gz -C "$prefix" --strip-components=1
    rm "$prefix"/*.tar.gz
    touch "$prefix/complete"
fi
echo "$prefix"
