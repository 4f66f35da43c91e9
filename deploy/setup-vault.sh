#!/bin/sh
# Prints the path of the Vault that tests start, and installs it from conda-forge if it is missing. The script never runs
# it: see shared/testkit/src/vault.rs for the variables that every call needs. Its licence, BUSL-1.1, rules out shipping it.
set -eu
prefix=$(sh "$(dirname "$0")/conda-install.sh" vault==2.0.1)
echo "$prefix/bin/vault"
