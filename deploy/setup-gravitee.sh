#!/bin/sh
# Prints the folder of the Gravitee gateway that `make peers` compares with, and installs it from Maven if it is missing.
set -eu
sources="$(cd "$(dirname "$0")/gravitee" && pwd)"
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/gravitee-$(cat "$sources"/*.* | sha256sum | cut -c1-12)"

mkdir -p "$(dirname "$prefix")"
exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
    rm -rf "$prefix"
    mvn --quiet --batch-mode --file "$sources/pom.xml" dependency:copy-dependencies dependency:copy \
        -DoutputDirectory="$prefix/gateway" >&2
    for policy in "$prefix"/gateway/*.zip; do
        python3 -m zipfile --extract "$policy" "$prefix/policies"
        rm "$policy"
    done
    javac -proc:none -cp "$prefix/gateway/*" -d "$prefix/launcher" "$sources"/*.java >&2
    cp "$sources/logback-test.xml" "$prefix/launcher"
    touch "$prefix/complete"
fi
echo "$prefix"
