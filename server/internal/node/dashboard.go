package node

import (
	"net/http"

	"coordd/server/internal/dashboard"
)

func (n *Node) dashboard() http.Handler {
	return dashboard.New(dashboard.Config{Sessions: n.handler.Inspector(), Latency: n.observed.OverallLatency})
}
