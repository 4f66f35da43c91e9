#!/bin/sh
# Prints the folder with the OpenSearch that `make peers` starts and its Java, and installs them from conda-forge if they
# are missing.
set -eu
sh "$(dirname "$0")/conda-install.sh" opensearch==3.5.0
