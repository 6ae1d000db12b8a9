#!/usr/bin/env bash
# Builds a .deb, an .rpm and a tarball for Linux in the folder $PACKAGES: make package.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export CGO_ENABLED=0
arch=$(go env GOARCH)

# Versions that package managers can order: after a tag v1.2.0 comes 1.2.0+3.g1a2b3c4, before
# the first tag 0.0.0+DATE.1a2b3c4.
version=$(sed -E 's/^v//; s/-([0-9]+)-g/+\1.g/; s/-dirty$/.dirty/' <<<"$VERSION")
if [[ ! $version =~ ^[0-9]+\.[0-9]+\.[0-9]+ ]]; then
	version=0.0.0+$(git log -1 --format=%cd --date=format:%Y%m%d%H%M%S 2>/dev/null || date +%Y%m%d%H%M%S).$version
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/kgs-$version # as under /usr or /usr/local
mkdir -p "$PACKAGES" "$root"/{bin,lib/systemd/system{,-generators},share/doc/kgs}
packages=$(cd "$PACKAGES" && pwd)

GOOS=linux go build -trimpath -ldflags "-s -w -X main.version=$VERSION" -o "$root/bin/kgs" ./cmd/kgs
GOOS='' GOARCH='' KGS_SHARE=$root/share go test -count=1 -run '^TestManual$' ./cmd/kgs >/dev/null
gzip -9n "$root"/share/man/man1/*
cp deploy/kgs.service "$root/lib/systemd/system"
cp deploy/kgs-credentials "$root/lib/systemd/system-generators"
cp LICENSE deploy/kgs.yaml "$root/share/doc/kgs"
chmod -R u=rwX,go=rX "$root"
chmod +x "$root"/lib/systemd/system-generators/*

tar -C "$work" --owner=0 --group=0 --sort=name -czf "$packages/kgs_${version}_linux_$arch.tar.gz" "kgs-$version"

mkdir "$root/scripts"
cat >"$root/scripts/reload.sh" <<'SH'
#!/bin/sh
# A running node goes on with the old program until you restart it, one node at a time.
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
SH
cat >"$root/scripts/stop.sh" <<'SH'
#!/bin/sh
# dpkg says "remove", rpm says 0; both say something else before an upgrade.
if [ -d /run/systemd/system ] && { [ "$1" = remove ] || [ "$1" = 0 ]; }; then systemctl disable --now kgs; fi
SH
nfpm() { GOOS='' GOARCH='' go run "$NFPM" "$@"; }
config=$PWD/deploy/package.yaml
export ARCH=$arch PACKAGE_VERSION=$version
cd "$root"
for format in deb rpm; do
	nfpm package --config "$config" --packager "$format" --target "$packages"
done
