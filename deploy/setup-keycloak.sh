#!/bin/sh
# Prints the folder of the Keycloak that `make peers` starts, and installs it from Maven if it is missing.
set -eu
version=26.5.6
prefix="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate/keycloak-$version"

mkdir -p "$(dirname "$prefix")"
exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/complete" ]; then
    rm -rf "$prefix"
    mvn --quiet --batch-mode dependency:copy -DoutputDirectory="$prefix" \
        -Dartifact="org.keycloak:keycloak-quarkus-dist:$version:tar.gz" >&2
    tar -xzf "$prefix"/*.tar.gz -C "$prefix" --strip-components=1
    rm "$prefix"/*.tar.gz
    # Without health checks and metrics, Keycloak opens no management port.
    "$prefix/bin/kc.sh" build --db=dev-mem --health-enabled=false --metrics-enabled=false >&2
    touch "$prefix/complete"
fi
echo "$prefix"
