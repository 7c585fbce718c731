#!/bin/sh
# Stands in for go and cargo. In the simulation they have neither their caches nor a network.
tool=${0##*/}
case "$tool $1" in
"go version" | "go env" | "go list")
    PATH=${PATH#*/seedstorm/tools:}
    exec go "$@"
    ;;
esac
echo "$tool cannot compile inside the simulation; run \`seedstorm test -- $tool test\` directly, pass variables with -e, and build an application beforehand and run it with --start; a script can run test binaries that you have built" >&2
exit 127
