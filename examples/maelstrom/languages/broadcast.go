// A node for the workload broadcast: it tells its neighbours what is new until they confirm it.
package main

import (
	"encoding/json"
	"os"
	"sync"
	"time"
)

type message struct {
	Src  string `json:"src"`
	Body struct {
		Type     string              `json:"type"`
		MsgID    int                 `json:"msg_id"`
		NodeID   string              `json:"node_id"`
		Topology map[string][]string `json:"topology"`
		Message  int                 `json:"message"`
		Messages []int               `json:"messages"`
	} `json:"body"`
}

type set map[int]bool
type body map[string]any

var (
	lock        sync.Mutex
	out         = json.NewEncoder(os.Stdout)
	name        string
	known       = set{}
	inOrder     []int
	unconfirmed = map[string]set{}
)

func (all set) list() (list []int) {
	for value := range all {
		list = append(list, value)
	}
	return list
}

func send(dest string, content body) {
	if err := out.Encode(body{"src": name, "dest": dest, "body": content}); err != nil {
		panic(err)
	}
}

func learn(sender string, values ...int) {
	for _, value := range values {
		if known[value] {
			continue
		}
		for neighbour, waiting := range unconfirmed {
			if neighbour != sender {
				waiting[value] = true
			}
		}
		known[value] = true
		inOrder = append(inOrder, value)
	}
}

func handle(m message) {
	lock.Lock()
	defer lock.Unlock()
	reply := body{"type": m.Body.Type + "_ok", "in_reply_to": m.Body.MsgID}
	switch m.Body.Type {
	case "init":
		name = m.Body.NodeID
	case "topology":
		for _, neighbour := range m.Body.Topology[name] {
			unconfirmed[neighbour] = set{}
		}
	case "broadcast":
		learn(m.Src, m.Body.Message)
	case "read":
		reply["messages"] = inOrder
	case "gossip":
		learn(m.Src, m.Body.Messages...)
		reply["messages"] = m.Body.Messages
	case "gossip_ok":
		for _, value := range m.Body.Messages {
			delete(unconfirmed[m.Src], value)
		}
		return
	}
	send(m.Src, reply)
}

func tellNeighbours() {
	for range time.Tick(200 * time.Millisecond) {
		lock.Lock()
		for neighbour, waiting := range unconfirmed {
			if len(waiting) > 0 {
				send(neighbour, body{"type": "gossip", "messages": waiting.list()})
			}
		}
		lock.Unlock()
	}
}

func main() {
	go tellNeighbours()
	for in := json.NewDecoder(os.Stdin); in.More(); {
		var m message
		if err := in.Decode(&m); err != nil {
			panic(err)
		}
		handle(m)
	}
}
