#!/bin/sh
# Prints the folder with the OpenID provider that tests start, and installs it from npm if it is missing. The folder has
# `server.mjs`, and `node` from conda-forge, because Debian's is too old.
set -eu
cd "$(dirname "$0")"
node=$(sh conda-install.sh nodejs==24.16.0)
checksum=$(cat setup-oidc-provider.sh oidc-provider/* | cksum | cut -d ' ' -f 1)
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/oidc-provider-$checksum"

exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
    rm -rf "$prefix"
    cp -R oidc-provider "$prefix"
    ln -s "$node/bin/node" "$prefix/node"
    PATH="$node/bin:$PATH" npm ci --loglevel=error --no-audit --no-fund --no-update-notifier --ignore-scripts \
        --prefix "$prefix" >&2
    touch "$prefix/complete"
fi
echo "$prefix"
