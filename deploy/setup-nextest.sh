#!/bin/sh
# Prints the path of the cargo-nextest that runs the Rust tests. Installs it from conda-forge when it is missing.
set -eu
prefix=$(sh "$(dirname "$0")/conda-install.sh" cargo-nextest==0.9.132)
echo "$prefix/bin/cargo-nextest"
