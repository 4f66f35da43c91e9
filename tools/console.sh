#!/bin/sh
# Usage: console.sh SCRIPT [ARGUMENT…]
# Runs a script of console/package.json, after installing Node.js and the packages if they are missing. `build` does
# nothing if the build is up to date, and only prints a note without Node.js: the programs then have no console.
set -eu
cd "$(dirname "$0")/../console"

if [ -z "${USE_INSTALLED_TOOLS:-}" ] && command -v micromamba >/dev/null 2>&1; then
    PATH="$(sh ../tools/install.sh node):$PATH"
fi
wanted=$(sed -n 's/^ *"node": ">=\([0-9]*\)"$/\1/p' package.json)
found=$(node --print 'process.versions.node.split(".")[0]' 2>/dev/null || echo 0)
if [ "$found" -lt "$wanted" ] || ! command -v npm >/dev/null 2>&1; then
    [ "$1" = build ] && [ -e dist/index.html ] && exit
    echo "the web console needs Node.js $wanted or newer with npm, or micromamba to install them" >&2
    [ "$1" = build ]
    exit
fi

export NPM_CONFIG_LOGLEVEL=error NPM_CONFIG_UPDATE_NOTIFIER=false
if ! cmp -s package-lock.json node_modules/installed-lock.json; then
    npm ci --no-audit --no-fund --ignore-scripts --fetch-retries=5
    cp package-lock.json node_modules/installed-lock.json
fi
# A new build would make Cargo link the node again.
if [ "$1" = build ] && [ -e dist/index.html ] &&
    [ -z "$(find src proto public ../proto/tidegate ./*.* -newer dist/index.html ! -path 'src/gen*' | head -n 1)" ]; then
    exit
fi
script=$1
shift
npm run --silent "$script" -- "$@"
