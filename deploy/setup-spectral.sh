#!/bin/sh
# Prints the path of a script that runs the Spectral CLI, with which `tidegate score` is compared. Installs it from npm if
# it is missing, and three published rulesets in the folder `rulesets` beside it.
set -eu
version=6.16.3
node=$(sh "$(dirname "$0")/conda-install.sh" nodejs==24.16.0)
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/spectral-$version"

npm_install() {
    PATH="$node/bin:$PATH" npm install --loglevel=error --no-audit --no-fund --no-update-notifier --ignore-scripts \
        --prefix "$@" >&2
}

if [ ! -f "$prefix/rulesets/package-lock.json" ]; then
    npm_install "$prefix/rulesets" @stoplight/spectral-owasp-ruleset@2.0.1 @ibm-cloud/openapi-ruleset@1.33.17 \
        @apisyouwonthate/style-guide@1.5.0
fi
if [ ! -x "$prefix/spectral" ]; then
    npm_install "$prefix" "@stoplight/spectral-cli@$version"
    printf '#!/bin/sh\nexec "%s" "%s" "$@"\n' "$node/bin/node" "$prefix/node_modules/.bin/spectral" >"$prefix/spectral"
    chmod +x "$prefix/spectral"
fi
echo "$prefix/spectral"
