#!/usr/bin/env bash
# Builds the wheel, lints all Python files of the repository, checks the package's types, and tests the installed wheel
# against the brokers of `npm run build`.
#   python/check.sh [PYTEST ARGUMENT]…
set -euo pipefail
cd "$(dirname "$0")"
tools="${XDG_CACHE_HOME:-$HOME/.cache}/quire/python-$(cat requirements-*.txt | cksum | cut -d ' ' -f 1)"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

if [ ! -e "$tools/complete" ]; then
  python3 -m venv --clear "$tools"
  "$tools/bin/pip" install -q --no-compile -r requirements-dev.txt
  touch "$tools/complete"
fi
# This makes the wheel from a source distribution, so both are checked.
"$tools/bin/python" -m build --no-isolation --outdir "$work" . > "$work/log" 2>&1 || { cat "$work/log" && exit 1; }
"$tools/bin/pip" install -q --no-deps --target "$work/installed" "$work"/*.whl
"$tools/bin/ruff" format --check .. --config pyproject.toml
"$tools/bin/ruff" check .. --config pyproject.toml
"$tools/bin/mypy"
PYTHONPATH="$work/installed" "$tools/bin/pytest" -q "$@"
