#!/usr/bin/env bash
# tests/machines/run.sh SEEDSTORM [CHECK...]
# Writes reproducers on this machine, and replays them on other ones. It needs root and Debian. The checks are:
#   user   as another user, in another directory, with another loader cache, and under `ulimit -n 1024`
#   libc   with another build of the C library
#   qemu   under Debian's kernel in QEMU's software emulation, with three processor models
# shellcheck disable=SC2317 # The checks are called by their names.
set -euo pipefail
here=$(realpath "$(dirname "$0")") program=$(realpath "${1:?usage: run.sh SEEDSTORM [CHECK...]}")
shift
[ $# -gt 0 ] || set -- user libc qemu
# shellcheck source=tests/require/require.sh
source "$here/../require/require.sh"
require root test "$(id -u)" -eq 0 || exit 0
require apt-get || exit 0
work=$(mktemp -d) status=0
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
mkdir "$work/ci"
cd "$work/ci"
cp "$program" seedstorm
servers=(redis etcd jetty flask express)

# reproducer NAME: writes NAME.json, the reproducer of a failing seed, unless it is there.
reproducer() {
  [ ! -f "$1.json" ] || return 0
  local scenario
  case $1 in
    race)
      cc -O0 -fno-builtin -Wl,-z,now -pthread -o race "$here/race.c"
      scenario=("$here/race.json")
      ;;
    go)
      (cd "$here/../../examples/maelstrom/languages" && go build -o "$work/ci/node" broadcast.go)
      ./seedstorm maelstrom -w broadcast --bin ./node --node-count 2 --time-limit 2 --rate 5 --keep --out go.json >/dev/null 2>&1
      return
      ;;
    redis) scenario=(program/redis --bug default-sync) ;;
    etcd) scenario=(program/etcd --bug no-fsync) ;;
    *) scenario=("program/$1" --bug no-sync) ;;
  esac
  ./seedstorm gate "${scenario[@]}" --seeds 100 --fail-fast --no-shrink --no-reports --recheck-every 0 --out "$1-found" >"$1.log" 2>&1 || true
  mv "$(find "$1-found" -name '*.reproducer.json' | head -n 1)" "$1.json" || { cat "$1.log" && exit 1; }
}

# expect WHAT PATTERN FILE: checks that the output in the file has a match, across its line breaks.
expect() {
  if tr -s '\n\r ' ' ' <"$3" | grep -Eq "$2"; then
    echo "ok: $1"
  else
    echo "FAILED: $1: expected \"$2\" in:" && tail -n 30 "$3" && status=1
  fi
}

check_user() {
  for name in "${servers[@]}" race; do reproducer "$name"; done
  cp -r "$work/ci" "$work/a laptop"
  chown -R nobody "$work/a laptop"
  mkdir "$work/libraries"
  for number in $(seq 100); do
    cc -shared -x c -o "$work/libraries/libunrelated$number.so.1" -Wl,-soname,"libunrelated$number.so.1" - <<<'int f;'
  done
  ldconfig -X -C "$work/cache" "$work/libraries"
  for name in "${servers[@]}" race; do
    # shellcheck disable=SC2016 # The inner shell expands these.
    unshare -m bash -c 'mount --bind "$0/cache" /etc/ld.so.cache && cd "$0/a laptop" && ulimit -n 1024 &&
      setpriv --reuid 65534 --regid 65534 --clear-groups ./seedstorm replay "$1.json"' "$work" "$name" >out 2>&1 || true
    expect "$name, as another user" "Replayed exactly" out
  done
}

check_libc() {
  local other
  other=$(apt-cache madison libc6 | awk '{ print $3 }' | grep -vxF "$(dpkg-query -W -f '${Version}' libc6:amd64)" | head -n 1) || true
  require "another build of libc6" test -n "$other" || return 0
  (cd "$work" && apt-get download -qq "libc6=$other" 2>/dev/null && dpkg-deb -x libc6_*.deb libc)
  for name in "${servers[@]}"; do
    reproducer "$name"
    # shellcheck disable=SC2016 # The inner shell expands these.
    unshare -m bash -c 'for file in $(find "$0" -type f -path "*/lib/x86_64-linux-gnu/*.so.?"); do
        mount --bind "$file" "/lib/x86_64-linux-gnu/${file##*/}"
      done
      ./seedstorm replay "$1.json" || echo "exit code $?"' "$work/libc" "$name" >out 2>&1
    expect "$name, with libc6 $other" "libc.so.6 differs.*exit code [13] " out
  done
}

# boot MODEL: runs the script `replay` in an emulated machine, and writes its output to `out`.
boot() {
  rm -rf "$work/initrd/work" && mkdir "$work/initrd/work" && cp seedstorm race node replay ./*.json "$work/initrd/work"
  (cd "$work/initrd" && find . | busybox cpio -o -H newc 2>/dev/null) >"$work/initrd.cpio"
  timeout 900 qemu-system-x86_64 -accel tcg -cpu "$1" -m 2048 -nodefaults -nic none -display none -serial stdio -no-reboot \
    -kernel "$work"/kernel/boot/vmlinuz-* -initrd "$work/initrd.cpio" -append "console=ttyS0 quiet panic=-1 mitigations=off" \
    -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap </dev/null 2>&1 |
    grep -av "^qemu-system-x86_64: warning" >out || true
}

check_qemu() {
  local image order=10
  for name in redis go race; do reproducer "$name"; done
  image=$(apt-cache depends linux-image-amd64 | awk '/Depends:/ { print $2; exit }')
  (cd "$work" && apt-get download -qq "$image" 2>/dev/null && dpkg-deb -x linux-image-*.deb kernel)
  mkdir -p "$work"/initrd/{bin,host,modules}
  cp /bin/busybox "$here/init" "$work/initrd"
  for module in virtio_ring virtio virtio_pci_{legacy,modern}_dev virtio_pci netfs fscache 9pnet 9pnet_virtio 9p; do
    find "$work/kernel" -name "$module.ko*" -exec cp {} "$work/initrd/modules/$((order++))-$module.ko" \;
  done
  # shellcheck disable=SC2016 # The emulated machine expands it.
  echo 'for name in redis go race; do echo "$name on $(uname -r): $(./seedstorm replay $name.json 2>&1 | tail -n 9)"; done' >replay
  for model in Haswell EPYC-Rome; do
    boot "$model"
    for name in redis go race; do
      expect "$name, on $model under $image" "Replayed exactly: digest $(sed -n 's/^ *"digest": "\(.*\)".*/\1/p' "$name.json")" out
    done
  done
  echo './seedstorm replay race.json; echo "exit code $?"' >replay
  boot Nehalem
  expect "a processor without AVX2 is refused" "this processor lacks .*avx2.*x86-64-v2.*exit code 2" out
}

for check in "$@"; do "check_$check"; done
exit $status
