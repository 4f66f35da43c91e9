#!/bin/sh
# Prints the path of a script that runs the Spectral CLI, with which `tidegate score` is compared. Installs it from npm if
# it is missing.
set -eu
version=6.16.3
node=$(sh "$(dirname "$0")/conda-install.sh" nodejs==24.16.0)
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/spectral-$version"

if [ ! -x "$prefix/spectral" ]; then
    PATH="$node/bin:$PATH" npm install --loglevel=error --no-audit --no-fund --no-update-notifier --ignore-scripts \
        --prefix "$prefix" "@stoplight/spectral-cli@$version" >&2
    printf '#!/bin/sh\nexec "%s" "%s" "$@"\n' "$node/bin/node" "$prefix/node_modules/.bin/spectral" >"$prefix/spectral"
    chmod +x "$prefix/spectral"
fi
echo "$prefix/spectral"
