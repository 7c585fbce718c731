#!/usr/bin/env bash
# Runs a command while a registry on loopback stands in for Docker Hub. The registry has the images that the tutorial
# needs, under their usual names. They are made of Debian's packages, and kept in the directory given.
set -euo pipefail
kept=${1:?usage: tests/images/serve.sh DIRECTORY COMMAND...}
shift
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/require/require.sh
source "$here/../require/require.sh"
require root test "$(id -u)" -eq 0 || exec "$@"
for program in mmdebstrap buildah docker-registry; do require $program || exec "$@"; done

work=$(mktemp -d)
printf 'version: 0.1\nstorage: {filesystem: {rootdirectory: "%s"}}\nhttp: {addr: "127.0.0.1:0"}\n' "$kept" >"$work/registry.yml"
docker-registry serve "$work/registry.yml" >"$work/log" 2>&1 &
trap 'kill $!; umount -q "$work/store/overlay" || true; rm -rf "$work"' EXIT
until registry=$(grep -oP 'listening on \K[0-9.:]+' "$work/log"); do kill -0 $! && sleep 0.1; done

# Builds go to a store of their own, and pull only from that registry.
printf '[storage]\ndriver = "overlay"\ngraphroot = "%s/store"\nrunroot = "%s/run"\n' "$work" "$work" >"$work/storage.conf"
printf 'unqualified-search-registries = ["docker.io"]\n[[registry]]\nprefix = "docker.io"\nlocation = "%s"\ninsecure = true\n' \
  "$registry" >"$work/registries.conf"
mkdir "$work/bin"
ln -s /bin/false "$work/bin/docker"
ln -s /bin/false "$work/bin/podman"
export CONTAINERS_STORAGE_CONF=$work/storage.conf CONTAINERS_REGISTRIES_CONF=$work/registries.conf BUILDAH_ISOLATION=chroot
export SEEDSTORM_TEST_REGISTRY=$registry PATH=$work/bin:$PATH

version=$(cat "$here"/* | sha256sum)
if [ "$(cat "$kept/version" 2>/dev/null)" != "$version" ]; then
  cp "$here"/* "$work/bin"
  # The last hook lets apt in the image trust the mirror that this machine trusts.
  # shellcheck disable=SC2016 # mmdebstrap sets that parameter.
  mmdebstrap --quiet --variant=apt --include=ca-certificates --dpkgopt='path-exclude=/usr/share/doc/*' \
    --customize-hook='cp /etc/ssl/certs/ca-certificates.crt "$1/etc/ssl/certs"' bookworm "$work/bin/debian.tar"
  for image in debian:12-slim postgres:15 redis:7; do
    buildah build --quiet --layers --format docker --target "${image%:*}" --tag made "$work/bin" >/dev/null
    buildah push --quiet --tls-verify=false made "docker://$registry/library/$image"
  done
  echo "$version" >"$kept/version"
fi
"$@"
