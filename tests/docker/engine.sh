#!/usr/bin/env bash
# tests/docker/engine.sh DIRECTORY STORE COMMAND...
# Runs a command while a Docker engine of its own is running. STORE is the engine's image store: classic or containerd.
#
# Debian's packages of the engine are unpacked into the directory, and kept there. Nothing is installed. The engine has
# its own socket and data, and shares new network, mount and process namespaces with the command, so it can reach
# nothing but loopback, and nothing of it outlives the command. It needs root and Debian 12.
set -euo pipefail
usage='usage: tests/docker/engine.sh DIRECTORY classic|containerd COMMAND...'
directory=$(realpath -m "${1:?$usage}") store=${2:?$usage}
kept=$directory/docker-engine
shift 2

# The engine of Debian 12 is too old for the containerd store. The runc of Debian 13 needs a newer C library.
packages=({docker.io,docker-cli,docker-buildx,docker-compose,containerd}/trixie runc/bookworm)

unpack() {
  local mirror lists=$kept/apt
  # shellcheck disable=SC2016 # apt fills this in.
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sort -u | sed -n 1p)
  rm -rf "$kept" && mkdir -p "$lists/partial" "$kept/root"
  for release in bookworm trixie; do
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $release main"
  done >"$kept/sources.list"
  local apt=(apt-get -qq -o "Dir::Etc::SourceList=$kept/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State::Lists=$lists" -o "Dir::Cache=$lists" -o APT::Sandbox::User=root)
  "${apt[@]}" update
  (cd "$lists" && "${apt[@]}" download "${packages[@]}")
  for file in "$lists"/*.deb; do dpkg-deb --extract "$file" "$kept/root"; done
  rm -r "$lists"
  # The package has a link to this program of another package.
  ln -sf "$(command -v tini-static)" "$kept/root/usr/bin/docker-init"
  echo "${packages[*]}" >"$kept/unpacked"
}

if [ $$ -ne 1 ]; then
  [ "$(cat "$kept/unpacked" 2>/dev/null)" = "${packages[*]}" ] || unpack
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  ENGINE_WORK=$work unshare --net --mount --pid --mount-proc --kill-child "$0" "$directory" "$store" "$@"
  exit
fi

work=$ENGINE_WORK
ip link set lo up
# The engine syncs its data for each container, which can take seconds on a disk.
mount -t tmpfs none "$work"
# The engine writes to these directories whatever its options say.
mount -t tmpfs none /run
mount -t tmpfs none /opt
# The engine passes unknown names on to this address, where no name server listens.
echo 'nameserver 127.0.0.1' >"$work/resolv.conf"
mount --bind "$work/resolv.conf" /etc/resolv.conf

export PATH=$kept/root/usr/bin:$kept/root/usr/sbin:$PATH DOCKER_HOST=unix://$work/docker.sock DOCKER_CONFIG=$work/config
unset DOCKER_CONTEXT {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
mkdir -p "$DOCKER_CONFIG/cli-plugins"
find "$kept/root" -path '*/cli-plugins/docker-*' -exec ln -s {} "$DOCKER_CONFIG/cli-plugins" \;
case $store in
  classic) echo '{}' ;;
  containerd) echo '{"features": {"containerd-snapshotter": true}}' ;;
  *) echo "$usage" >&2 && exit 2 ;;
esac >"$work/daemon.json"
dockerd --config-file "$work/daemon.json" --host "$DOCKER_HOST" --data-root "$work/data" --exec-root /run/docker \
  >"$work/log" 2>&1 &
until docker info >/dev/null 2>&1; do
  kill -0 $! 2>/dev/null || { echo "error: the engine has not started" >&2 && tail "$work/log" >&2 && exit 1; }
  sleep 0.1
done
"$@"
