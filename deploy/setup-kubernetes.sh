#!/bin/sh
# Prints the directory with the kube-apiserver and etcd that tests start. Installs them from conda-forge when they are
# missing. Concurrent calls wait for each other.
set -eu
prefix=$(sh "$(dirname "$0")/conda-install.sh" kubernetes-server==1.34.3 etcd==3.4.16)
echo "$prefix/bin"
