// A server that recovers from a nil dereference. It then exits if it has an argument, and otherwise has another one.
package main

import (
	"crypto/rand"
	"log"
	"os"
	"time"
)

var nowhere *int

func loadSnapshot() { *nowhere = 1 }
func dropPeer()     { *nowhere = 2 }

func serve() {
	defer func() { recover() }()
	*nowhere = 3
}

func main() {
	time.Sleep(3 * time.Second)
	serve()
	if len(os.Args) > 1 {
		log.Fatal("the disk is full")
	}
	coin := []byte{0}
	rand.Read(coin)
	if coin[0]%2 == 0 {
		loadSnapshot()
	}
	dropPeer()
}
