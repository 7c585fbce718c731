// The etcd server, with log segments of 8 KiB instead of 64 MB, so that a short run fills some. No flag sets this size.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
	"go.etcd.io/etcd/server/v3/wal"
)

func main() {
	wal.SegmentSizeBytes = 8 << 10
	etcdmain.Main(os.Args)
}
