#!/bin/sh
# Prints the path of a Python with spyne, the SOAP server that imported WSDL documents are tested against. It lies below
# target/, and is installed when it is missing.
set -eu
version=2.14.0

place="$(cd "$(dirname "$0")/.." && pwd)/target/tools/spyne-$version"
mkdir -p "$(dirname "$place")"
# Tests that start at the same time wait for the one that downloads.
exec 9>"$place.lock"
flock 9
if [ ! -e "$place/complete" ]; then
    python3 -m venv --clear "$place" >&2
    "$place/bin/python" -m pip install --quiet --disable-pip-version-check \
        "spyne==$version" lxml==6.2.1 pytz==2026.6 >&2
    touch "$place/complete"
fi
echo "$place/bin/python"
