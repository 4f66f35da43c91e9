#!/bin/sh
# Runs ruff, shellcheck and Biome on the Python, shell and `.mjs` files that deploy/unlinted-scripts.txt does not list.
# Installs them from conda-forge if they are missing.
set -eu
cd "$(dirname "$0")/.."
prefix=$(sh deploy/conda-install.sh ruff==0.16.9 shellcheck==0.11.0 biome==2.4.10)

files() {
    git ls-files --cached --others --exclude-standard "$1" | grep -vxFf deploy/unlinted-scripts.txt
}
files '*.py' | xargs "$prefix/bin/ruff" check --quiet --no-cache
files '*.sh' | xargs "$prefix/bin/shellcheck"
files '*.mjs' | xargs "$prefix/bin/biome" check --error-on-warnings --indent-style=space
