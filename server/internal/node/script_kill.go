package node

import (
	"context"
	"encoding/json"
	"time"

	"coordd/internal/runaway"
	"coordd/raftfsm"
	"coordd/ring"
)

// scriptKillTimeout is how long SCRIPT KILL waits for a node that is not yet known to be down.
const scriptKillTimeout = time.Second

// scriptKiller takes SCRIPT KILL to every node, since each holds back its own clients' scripts.
type scriptKiller struct{ *runaway.Guard }

type killedScripts struct{ Scripts, Logged int }

func (k scriptKiller) serve(string, []byte) ([]byte, error) {
	scripts, logged := k.Kill()
	return json.Marshal(killedScripts{scripts, logged})
}

// killEverywhere is Kill on all nodes that answer.
func (k scriptKiller) killEverywhere(ctx context.Context, raft *raftfsm.Node) (scripts, logged int) {
	scripts, logged = k.Kill()
	ctx, cancel := context.WithTimeout(ctx, scriptKillTimeout)
	defer cancel()
	for _, r := range raft.QueryPeers(ctx, scriptKillQuery, nil, func(id string) bool { return raft.Silent(id) > ring.DownAfter }) {
		var peer killedScripts
		if r.Err == nil && json.Unmarshal(r.Reply, &peer) == nil {
			scripts, logged = scripts+peer.Scripts, logged+peer.Logged
		}
	}
	return scripts, logged
}
