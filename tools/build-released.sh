#!/bin/sh
# Usage: build-released.sh COMMIT PROGRAM…
# Prints the folder with these programs of a release. Builds them from this repository's history if they are missing.
set -eu
commit=$1
shift

root=$(cd "$(dirname "$0")/.." && pwd)
place="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/released-$commit"
mkdir -p "$place"
# Tests that start at the same time wait for the one that builds.
exec 9>"$place.lock"
flock 9
if ! (cd "$place" && ls "$@" >/dev/null 2>&1); then
    echo "building $* of $commit, which takes minutes" >&2
    source=$(mktemp -d)
    trap 'rm -rf "$source"' EXIT
    git -C "$root" archive "$commit" | tar -x -C "$source"
    cd "$source"
    sh tools/setup-rocksdb.sh
    printf -- '--bin=%s\n' "$@" |
        CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=none xargs cargo build --locked --quiet --target-dir target >&2
    (cd target/debug && mv "$@" "$place/")
fi
echo "$place"
