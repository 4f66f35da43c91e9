#!/bin/sh
# Runs ruff, shellcheck and the console's Biome on the Python, shell and `.mjs` files that tools/unlinted-scripts.txt does
# not list. Installs them if they are missing.
set -eu
cd "$(dirname "$0")/.."
ruff=$(sh tools/install.sh ruff)
shellcheck=$(sh tools/install.sh shellcheck)

files() {
    git ls-files --cached --others --exclude-standard "$1" | grep -vxFf tools/unlinted-scripts.txt
}
files '*.py' | xargs "$ruff" check --quiet --no-cache
files '*.sh' | xargs "$shellcheck"
files '*.mjs' | xargs sh tools/console.sh lint-scripts
