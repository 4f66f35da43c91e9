#!/bin/sh
# Prints the folder with the Mailpit that tests start, and installs it from conda-forge if it is missing.
set -eu
sh "$(dirname "$0")/conda-install.sh" mailpit==1.30.1
