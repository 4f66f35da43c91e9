#!/bin/sh
# Prints the path of the consul that a test starts: $CONSUL, the one on PATH, or one from conda-forge below target/. Fails
# where none can be had.
set -eu

if [ -n "${CONSUL:-}" ]; then
    echo "$CONSUL"
    exit
fi
exec sh "$(dirname "$0")/setup-from-conda.sh" consul
