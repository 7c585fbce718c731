// A key-value store on HashiCorp's Raft library and its write-ahead log: `raft-wal ID`, with an ID from 0 to 2.
//
// The leader serves `PUT /KEY` and `GET /KEY` on the port 7000 + ID, both through the log. Every node serves
// `GET /local/KEY`, and `POST /step-down` transfers the leadership. Raft has its default timeouts and thresholds.
package main

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// A command sets its key if it has a value. Its result is the value of the key.
type command struct{ Key, Value string }

type state struct {
	sync.Mutex
	values map[string]string
}

func (s *state) access(c command) string {
	s.Lock()
	defer s.Unlock()
	if c.Value != "" {
		s.values[c.Key] = c.Value
	}
	return s.values[c.Key]
}

func (s *state) Apply(entry *raft.Log) any {
	var c command
	check(json.Unmarshal(entry.Data, &c))
	return s.access(c)
}

func (s *state) Snapshot() (raft.FSMSnapshot, error) {
	s.Lock()
	defer s.Unlock()
	return snapshot(maps.Clone(s.values)), nil
}

func (s *state) Restore(source io.ReadCloser) error {
	s.Lock()
	defer s.Unlock()
	clear(s.values)
	return json.NewDecoder(source).Decode(&s.values)
}

type snapshot map[string]string

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (snapshot) Release() {}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func start(id string, store *state) *raft.Raft {
	directory := "data" + id
	check(os.MkdirAll(directory, 0o755))
	logs, err := wal.Open(directory, wal.WithSegmentSize(1<<20))
	check(err)
	snapshots, err := raft.NewFileSnapshotStore(directory, 2, os.Stderr)
	check(err)
	transport, err := raft.NewTCPTransport("127.0.0.1:800"+id, nil, 3, 10*time.Second, os.Stderr)
	check(err)
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(id)
	config.LogLevel = "INFO"
	node, err := raft.NewRaft(config, store, logs, logs, snapshots, transport)
	check(err)

	var members raft.Configuration
	for _, peer := range []string{"0", "1", "2"} {
		address := raft.ServerAddress("127.0.0.1:800" + peer)
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(peer), Address: address})
	}
	if err := node.BootstrapCluster(members).Error(); !errors.Is(err, raft.ErrCantBootstrap) {
		check(err)
	}
	return node
}

func submit(node *raft.Raft, c command) (string, error) {
	data, err := json.Marshal(c)
	check(err)
	future := node.Apply(data, time.Second)
	if err := future.Error(); err != nil {
		return "", err
	}
	return future.Response().(string), nil
}

func answer(w http.ResponseWriter, value string, err error) {
	switch {
	case err != nil:
		http.Error(w, "unavailable", http.StatusServiceUnavailable)
	case value == "":
		http.Error(w, "missing", http.StatusNotFound)
	default:
		io.WriteString(w, value)
	}
}

func main() {
	id := os.Args[1]
	log.SetFlags(0)
	store := &state{values: map[string]string{}}
	node := start(id, store)

	http.HandleFunc("PUT /{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		if err == nil {
			_, err = submit(node, command{r.PathValue("key"), string(value)})
		}
		answer(w, "stored", err)
	})
	http.HandleFunc("GET /{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := submit(node, command{Key: r.PathValue("key")})
		answer(w, value, err)
	})
	http.HandleFunc("GET /local/{key}", func(w http.ResponseWriter, r *http.Request) {
		answer(w, store.access(command{Key: r.PathValue("key")}), nil)
	})
	http.HandleFunc("POST /step-down", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, "transferred", node.LeadershipTransfer().Error())
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:700"+id, nil))
}
