#!/bin/sh
# Prints the path of a Python with Confluent's serializers, which `make peers` runs. Installs it if it is missing.
set -eu

version=$(sed -n 's/^confluent-kafka==//p' "$(dirname "$0")/kafka/requirements.txt")
cache="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate"
place="$cache/confluent-serializers-$version"

mkdir -p "$cache"
exec 9>"$place.lock"
flock 9
if [ ! -e "$place/complete" ]; then
    python3 -m venv --clear "$place" >&2
    "$place/bin/python" -m pip install --quiet --disable-pip-version-check \
        "confluent-kafka[avro,json,protobuf]==$version" fastavro==1.15.0 jsonschema==4.26.0 protobuf==7.37.1 >&2
    touch "$place/complete"
fi
echo "$place/bin/python"
