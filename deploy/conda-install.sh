#!/bin/sh
# Usage: conda-install.sh PACKAGE==VERSION…
# Prints the prefix that has these packages of conda-forge, and installs them if it is missing. Concurrent calls wait for
# each other.
set -eu
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/$(echo "$*" | tr -s '= ' -)"

mkdir -p "$(dirname "$prefix")"
exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
    if ! command -v micromamba >/dev/null 2>&1; then
        echo "installing $* needs micromamba" >&2
        exit 1
    fi
    rm -rf "$prefix"
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$@" >&2
    touch "$prefix/complete"
fi
echo "$prefix"
