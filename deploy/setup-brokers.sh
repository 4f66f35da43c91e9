#!/bin/sh
# Prints the folder with the Mosquitto and the RabbitMQ that tests start, and installs them from conda-forge if it is missing.
set -eu
mosquitto=2.0.20
rabbitmq=4.2.5
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/brokers-$mosquitto-$rabbitmq"

mkdir -p "$(dirname "$prefix")"
exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
    if ! command -v micromamba >/dev/null 2>&1; then
        echo "installing Mosquitto and RabbitMQ needs micromamba" >&2
        exit 1
    fi
    rm -rf "$prefix"
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
        "mosquitto==$mosquitto" "rabbitmq-server==$rabbitmq" >&2
    touch "$prefix/complete"
fi
echo "$prefix"
