#!/usr/bin/env bash
# Builds a Python wheel, a tarball and a Debian package for this machine's processor, on Linux.
#
#     tools/package.sh [--no-pgo | --fast | --debug] [DIRECTORY]
#
# The packages go to target/packages by default. All three contain the same statically linked program, built with the
# profile `dist`. If llvm-profdata is installed, the build uses profile-guided optimisation, which doubles its time.
# With `--fast`, it uses the profile `release` instead, and no profile-guided optimisation. `--debug` does not optimise
# at all and compresses less, which is enough to test the packaging.
set -euo pipefail

usage() { echo "usage: tools/package.sh [--no-pgo | --fast | --debug] [DIRECTORY]" >&2 && exit 2; }
pgo=true profile=dist xz_level=6
case ${1:-} in
  --no-pgo) pgo=false && shift ;;
  --fast) pgo=false profile=release && shift ;;
  --debug) pgo=false profile=dev xz_level=1 && shift ;;
esac
[[ $# -le 1 && ${1:-} != -* ]] || usage
if [ "$(uname -s)" != Linux ]; then
  echo "the packages are built on Linux only; on this system, use: cargo install --locked --path ." >&2
  exit 2
fi

missing=false
# needs PROGRAM HOW: names a program that is not installed.
needs() {
  command -v "$1" >/dev/null && return
  echo "$1 is missing; install it with: $2" >&2
  missing=true
}
needs cargo "rustup, from https://rustup.rs"
needs maturin "pipx install maturin"
needs dpkg-deb "apt-get install dpkg, or dnf install dpkg"
needs python3 "apt-get install python3, or dnf install python3"
needs tar "apt-get install tar, or dnf install tar"
needs cc "apt-get install gcc, or dnf install gcc"
if command -v cc >/dev/null && [ ! -f "$(cc -print-file-name=libc.a)" ]; then
  needs libc.a "apt-get install libc6-dev, or dnf install glibc-static"
fi
if $missing; then exit 2; fi

root=$(cd "$(dirname "$0")/.." && pwd)
mkdir -p "${1:-$root/target/packages}"
out=$(cd "${1:-$root/target/packages}" && pwd)
cd "$root"
work=$(mktemp -d)
trap 'rm -rf "$work" "$root/LICENSE-THIRD-PARTY"' EXIT
umask 022

host=$(rustc --print host-tuple)
version=$(cargo pkgid --package seedstorm | sed 's/.*[#@]//')
SEEDSTORM_REVISION=${SEEDSTORM_REVISION:-$(git rev-parse HEAD 2>/dev/null || true)}
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export SEEDSTORM_REVISION SOURCE_DATE_EPOCH "CARGO_PROFILE_${profile^^}_STRIP=symbols" CARGO_INCREMENTAL=0
python3 tools/licenses.py "$host" >LICENSE-THIRD-PARTY

flags=-Ctarget-feature=+crt-static
if $pgo; then
  trained=0
  tools/train.sh "$work/profile" $flags || trained=$?
  case $trained in
    0) flags+=$'\x1f'-Cprofile-use=$work/profile ;;
    3) echo "note: building without profile-guided optimisation" >&2 ;;
    *) exit 1 ;;
  esac
fi
CARGO_ENCODED_RUSTFLAGS=$flags maturin build --locked --profile $profile --target "$host" --target-dir "$work/target" \
  --out "$work/out"
program=$work/target/$host/${profile/dev/debug}/seedstorm
documents=(README.md CHANGELOG.md LICENSE-*)

name=seedstorm-$version-${host%%-*}-linux
install -D -t "$work/$name" "$program"
install -m 644 -t "$work/$name" "${documents[@]}"
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" \
  -czf "$work/out/$name.tar.gz" "$name"

case ${host%%-*} in
  x86_64) architecture=amd64 ;;
  aarch64) architecture=arm64 ;;
  *) architecture=${host%%-*} ;;
esac
install -D -t "$work/deb/usr/bin" "$program"
install -D -m 644 -t "$work/deb/usr/share/doc/seedstorm" "${documents[@]}"
mkdir "$work/deb/DEBIAN"
cat >"$work/deb/DEBIAN/control" <<END
Package: seedstorm
Version: $version
Architecture: $architecture
Maintainer: ${DEBFULLNAME:-The seedstorm authors}${DEBEMAIL:+ <$DEBEMAIL>}
Installed-Size: $(du -sk "$work/deb/usr" | cut -f1)
Section: devel
Priority: optional
Description: deterministic fault-injection simulator for distributed systems
 seedstorm runs protocols and unmodified Linux binaries in virtual time. One
 seed decides every partition, delay, crash and lost write, so each failure
 can be replayed and shrunk.
END
# Older versions of dpkg do not read zstd.
dpkg-deb --root-owner-group -Zxz -z$xz_level --build "$work/deb" "$work/out/seedstorm_${version}_$architecture.deb" >/dev/null

(cd "$work/out" && sha256sum seedstorm* >SHA256SUMS)
for file in "$work"/out/*; do
  mv "$file" "$out/"
  echo "$out/${file##*/}"
done
