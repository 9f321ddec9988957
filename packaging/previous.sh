#!/usr/bin/env bash
# Builds the newest release as bin/lockstep-previous. Its commit is named where the compatibility tests read it.
# With the arguments COMMIT and FILE, it builds another one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

commit=${1:-$(sed -n 's/^const Commit = "\(.*\)"$/\1/p' internal/test/releasetest/release.go)}
if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
	echo "The released commit ${commit:0:8} is not in this directory's git history. In a shallow clone, run: git fetch --unshallow" >&2
	exit 1
fi
tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
git archive "$commit" | tar -x -C "$tree"
version=${commit:0:8}
if [[ -f $tree/cmd/lockstep/VERSION ]]; then # up to 0.4.0, a binary prints only its commit
	version=$(<"$tree/cmd/lockstep/VERSION")+$version
fi
go build -C "$tree" -buildvcs=false -ldflags "-s -w -X main.version=$version" -o "${2:-$PWD/bin/lockstep-previous}" ./cmd/lockstep
