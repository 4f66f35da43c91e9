#!/bin/sh
# Prints the path of the program that is named: the one on PATH, or one from conda-forge below target/, which is installed
# when it is missing. Fails where there is neither the program nor a micromamba to fetch it.
set -eu
program=$1

if command -v "$program"; then
    exit
fi
place="$(cd "$(dirname "$0")/.." && pwd)/target/tools/$program"
if [ ! -x "$place/bin/$program" ]; then
    command -v micromamba >/dev/null 2>&1 || { echo "$program is missing, and installing it needs micromamba" >&2; exit 1; }
    micromamba create --yes --quiet --prefix "$place" --channel conda-forge "$program" >&2
fi
echo "$place/bin/$program"
