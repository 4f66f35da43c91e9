#!/bin/sh
# Prints the path of a script that runs the YAML language server, with which the schema of manifests is tested. Installs it from
# npm if it is missing.
set -eu
version=2.0.0
node=$(sh "$(dirname "$0")/conda-install.sh" nodejs==24.16.0)
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/yaml-language-server-$version"

if [ ! -x "$prefix/server" ]; then
    PATH="$node/bin:$PATH" npm install --loglevel=error --no-audit --no-fund --no-update-notifier --ignore-scripts \
        --prefix "$prefix" "yaml-language-server@$version" >&2
    printf '#!/bin/sh\nexec "%s" "%s" "$@"\n' "$node/bin/node" "$prefix/node_modules/.bin/yaml-language-server" >"$prefix/server"
    chmod +x "$prefix/server"
fi
echo "$prefix/server"
