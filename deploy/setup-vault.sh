#!/bin/sh
# Prints the path of the Vault that tests start, and installs it from conda-forge if it is missing. The script never runs
# it: see shared/testkit/src/vault.rs for the variables that every call needs. Its licence, BUSL-1.1, rules out shipping it.
set -eu
version=2.0.1
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/vault-$version"

mkdir -p "$(dirname "$prefix")"
exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
    if ! command -v micromamba >/dev/null 2>&1; then
        echo "installing Vault $version needs micromamba" >&2
        exit 1
    fi
    rm -rf "$prefix"
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "vault==$version" >&2
    touch "$prefix/complete"
fi
echo "$prefix/bin/vault"
