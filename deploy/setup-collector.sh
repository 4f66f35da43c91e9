#!/bin/sh
# Prints the path of the OpenTelemetry Collector that `make peers` starts, after building it from deploy/collector.
set -eu
cd "$(dirname "$0")"
program="$(cd .. && pwd)/target/tools/otelcol/otelcol"

go=$(sh setup-from-conda.sh go)
if [ -z "$go" ]; then
    echo "building the Collector needs Go" >&2
    exit 1
fi
CGO_ENABLED=0 "$go" build -C collector -o "$program" . >&2
echo "$program"
