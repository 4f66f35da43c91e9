#!/bin/sh
# Prints the directory with the kube-apiserver and etcd that tests start. Installs them from conda-forge when they are
# missing. Concurrent calls wait for each other.
set -eu
kubernetes=1.34.3
etcd=3.4.16
cache="${XDG_CACHE_HOME:-$HOME/.cache}/tidegate"
prefix="$cache/kubernetes-$kubernetes-etcd-$etcd"

mkdir -p "$cache"
exec 9>"$prefix.lock"
flock 9
if [ ! -e "$prefix/installed" ]; then
    if ! command -v micromamba >/dev/null 2>&1; then
        echo "installing kube-apiserver and etcd needs micromamba" >&2
        exit 1
    fi
    rm -rf "$prefix"
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
        "kubernetes-server==$kubernetes" "etcd==$etcd" >&2
    touch "$prefix/installed"
fi
echo "$prefix/bin"
