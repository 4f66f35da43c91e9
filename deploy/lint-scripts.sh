#!/bin/sh
# Runs ruff and shellcheck on the Python and shell files that deploy/unlinted-scripts.txt does not list. Installs both from
# conda-forge if they are missing.
set -eu
cd "$(dirname "$0")/.."
prefix=$(sh deploy/conda-install.sh ruff==0.16.9 shellcheck==0.11.0)

files() {
    git ls-files --cached --others --exclude-standard "$1" | grep -vxFf deploy/unlinted-scripts.txt
}
files '*.py' | xargs "$prefix/bin/ruff" check --quiet --no-cache
files '*.sh' | xargs "$prefix/bin/shellcheck"
