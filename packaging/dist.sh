#!/usr/bin/env bash
# make dist: writes an archive for each of $PLATFORMS to dist/, a deb and an rpm for those of Linux, the Helm chart, and checksums.txt.
# Completions and man pages come from bin/lockstep, which runs on this machine.
set -euo pipefail
umask 022

# package_version prints $VERSION in a form that dpkg and rpm accept, and that sorts after earlier commits.
package_version() {
	local committed
	committed=$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=%cd 2>/dev/null || echo 0)
	if [[ $VERSION == "$(<cmd/lockstep/VERSION)"+* ]]; then
		sed "s/+/+$committed./; s/-/./g" <<<"$VERSION"
	elif [[ $VERSION =~ ^v?[0-9]+\.[0-9]+ ]]; then
		sed -E 's/^v//; s/-(alpha|beta|rc)/~\1/; s/-/+/; s/-/./g' <<<"$VERSION"
	else
		echo "0.0.0+$committed.${VERSION//[^[:alnum:]]/.}"
	fi
}

rm -rf dist
mkdir dist
dist=$PWD/dist
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

DESTDIR=$work PREFIX=/common packaging/install.sh install
mkdir -p "$work/common/share/doc/lockstep"
install -m 644 LICENSE ./*.md packaging/lockstep.yaml packaging/lockstep.service "$work/common/share/doc/lockstep"
cp -R docs "$work/common/share/doc/lockstep" # the runbooks are needed during an outage
# The pages link to these.
for file in deploy/prometheus/alerts.yml deploy/grafana/dashboards/lockstep.json {bench,deploy,deploy/helm}/README.md \
	packaging/DOWNGRADING.md e2e/PROMISES.md {*,internal/*,internal/feature/*}/DESIGN.md; do
	mkdir -p "$work/common/share/doc/lockstep/${file%/*}"
	cp "$file" "$work/common/share/doc/lockstep/$file"
done
chmod -R u=rwX,go=rX "$work/common"
cp -R packaging "$work"

# What helm package would write, without needing Helm. Its versions have - where those of packages have ~.
chart_version=$(package_version | tr '~' -)
mkdir "$work/chart"
cp -R deploy/helm "$work/chart/lockstep"
sed -E "s/^(version|appVersion): .*/\\1: $chart_version/" deploy/helm/Chart.yaml >"$work/chart/lockstep/Chart.yaml"
(cd "$work/chart" && find lockstep -type f | LC_ALL=C sort | COPYFILE_DISABLE=1 tar --owner=0 --group=0 --numeric-owner -czf "$dist/lockstep-$chart_version.tgz" -T -)

for platform in $PLATFORMS; do
	os=${platform%/*} arch=${platform#*/}
	name=lockstep_${VERSION}_${os}_$arch
	echo "building $name"
	cp -R "$work/common" "$work/$name"
	GOOS=$os GOARCH=$arch go build -ldflags "$GO_LDFLAGS" -o "$work/$name/bin/lockstep" ./cmd/lockstep
	# Files only: unpacking into ~/.local must not change the modes of the directories there.
	(cd "$work" && find "$name" -type f | sort | tar --owner=0 --group=0 --numeric-owner -czf "$dist/$name.tar.gz" -T -)
	[[ $os == linux ]] || continue

	rm -rf "$work/root"
	mv "$work/$name" "$work/root"
	gzip -9n "$work"/root/share/man/man1/*
	for format in deb rpm; do
		version=$(package_version)
		(cd "$work" && PACKAGE_ARCH=$arch PACKAGE_VERSION=$version "$NFPM" package -f packaging/nfpm.yaml -p $format -t "$dist/$name.$format")
	done
done

cd dist
if command -v sha256sum >/dev/null; then sha256sum lockstep[_-]*; else shasum -a 256 lockstep[_-]*; fi >checksums.txt
