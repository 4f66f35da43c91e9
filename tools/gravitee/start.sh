#!/bin/sh
# Usage: start.sh PORT [JVM_OPTION...]
# Runs Launcher.java in the working directory, with an empty home and none of the user's settings. Call the installed copy.
set -eu
export LC_ALL=C.UTF-8
installation=$(dirname "$0")
port=$1
shift

# With Java's own wildcard, the order of the jars would depend on the file system.
jars=$(printf ':%s' "$installation"/gateway/*.jar "$installation"/policies/*.jar "$installation"/policies/lib/*.jar)
mkdir -p home
exec env -i PATH="$PATH" HOME="$PWD/home" LC_ALL="$LC_ALL" TZ=UTC \
    java -XX:-UsePerfData -Duser.home="$PWD/home" -Djava.io.tmpdir="$PWD" -Duser.language=en -Duser.country=US "$@" \
    -cp "$PWD:$installation/launcher$jars" Launcher "$port" "$installation/policies"
