package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"time"

	"coordd/commands/core"
	"coordd/frontend/admin"
	"coordd/server/internal/shards"
	"coordd/server/internal/shared"
)

const clientControlQuery = "client-control"

// minorityWait is how long a node without a majority waits for the others, most of which are likely to be silent.
const minorityWait = 250 * time.Millisecond

// clientControl passes CLIENT KILL, PAUSE and UNPAUSE between nodes.
type clientControl struct {
	admin.ClientControl
	raft    *shards.Raft
	lease   *shared.Lease
	running context.Context
}

func (n *Node) newClientControl() *clientControl {
	c := &clientControl{raft: n.raft, lease: n.shared.Lease, running: n.running}
	c.ClientControl = admin.ClientControl{Clients: n.clients.Listed, Users: n.users, Pauses: n.pauses, Now: time.Now, AtPeers: c.atPeers}
	return c
}

// atPeers excuses a node that refuses the connection. It excuses one that has long been silent only if this node
// reaches a majority. Otherwise the silent ones may be those that take writes.
func (c *clientControl) atPeers(args []string) (killed int, err error) {
	hasMajority := c.lease.Held(shards.Registry)
	isExcused := func(node string) bool { return hasMajority && c.raft.IsDown(node) }
	timeout := minorityWait
	if hasMajority {
		timeout = admin.KillTimeout + queryTimeout
	}
	var missed []string
	for _, r := range c.raft.Query(c.running, timeout, clientControlQuery, core.EncodeCommand(nil, 0, args), isExcused) {
		switch {
		case r.Err == nil:
			count, _ := strconv.Atoi(string(r.Reply)) // written by serve
			killed += count
		case !errors.Is(r.Err, syscall.ECONNREFUSED):
			missed = append(missed, fmt.Sprintf("%s: %v", r.Node.PeerAddr, r.Err))
		}
	}
	if missed != nil {
		return killed, errors.New(strings.Join(missed, ", "))
	}
	return killed, nil
}

func (c *clientControl) serve(_ string, request []byte) ([]byte, error) {
	_, args, err := core.DecodeCommand(request)
	if err != nil {
		return nil, err
	}
	killed, err := c.Serve(args)
	return strconv.AppendInt(nil, int64(killed), 10), err
}
