package node

import (
	"coordd/commands/session"
	"coordd/resp"
	"coordd/server/internal/memory"
)

var errConnectionMemory = resp.Error("ERR max number of clients reached: this node has no memory for another connection; raise 'maxmemory' or use another node")

// boundedHandler refuses the connections for which the node has no memory.
type boundedHandler struct {
	*session.Handler
	clients *memory.Clients
}

func (h boundedHandler) Open(c *resp.Conn) resp.Session {
	if !h.clients.AdmitsConnection() {
		c.TurnAway(errConnectionMemory)
	}
	return h.Handler.Open(c)
}

func (n *Node) countClients() (open, blocked int) {
	if !n.wired.Load() {
		return 0, 0
	}
	return int(n.wire.Stats().Connections), n.blocker.Blocked()
}
