package node

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"time"

	"coordd/frontend/admin"
	"coordd/internal/health"
	"coordd/raftfsm"
	"coordd/server/internal/backup"
	"coordd/server/internal/logged"
	"coordd/server/internal/rebalance"
	"coordd/server/internal/shared"
	"coordd/server/internal/testmode"
)

const (
	clientListQuery = "client-list"
	scriptKillQuery = "script-kill"

	queryTimeout = time.Second // for a node that is not yet known to be down
)

// peerQueries returns the handlers of queries from other nodes, which may arrive during Start.
func (n *Node) peerQueries() map[string]raftfsm.QueryHandler {
	queries := map[string]raftfsm.QueryHandler{
		backup.ViewQuery:           n.backups.ServeView,
		health.Query:               n.status.ServeHealth,
		rebalance.CrossSlotQuery:   n.serveCrossSlot,
		shared.StateQuery:          n.shared.ServeState,
		shared.SyncQuery:           n.shared.ServeSync,
		shared.PendingDefaultQuery: n.shared.DefaultUser.ServePending,
		clientListQuery:            n.serveClientList,
		clientControlQuery:         n.control.serve,
		scriptKillQuery:            n.serveScriptKill,
		testmode.SyncQuery:         n.serveTestSync,
	}
	maps.Copy(queries, n.exchange.Queries())
	return queries
}

// groupCalls returns the handlers of calls to a group's leader. Callers retry until this node's
// components have started.
func (n *Node) groupCalls() map[string]raftfsm.GroupCall {
	calls := map[string]raftfsm.GroupCall{backup.FreezeCall: n.backups.ServeFreeze, logged.PrepareCall: n.logged.ServePrepare}
	maps.Copy(calls, n.raft.Calls())
	maps.Copy(calls, n.keyspace.Calls())
	for name, serve := range calls {
		calls[name] = func(ctx context.Context, g *raftfsm.Group, from string, body []byte) ([]byte, error) {
			if !n.wired.Load() {
				return nil, raftfsm.ErrUnavailable
			}
			return serve(ctx, g, from, body)
		}
	}
	return calls
}

func (n *Node) serveCrossSlot(string, []byte) ([]byte, error) {
	if !n.wired.Load() {
		return nil, raftfsm.ErrUnavailable
	}
	return json.Marshal(n.handler.CrossSlot())
}

func (n *Node) serveClientList(_ string, filter []byte) ([]byte, error) {
	reply := admin.ListClients(n.clients.Listed(), strings.Fields(string(filter)), time.Now())
	if reply.IsError() {
		return nil, errors.New(reply.Str)
	}
	return []byte(reply.Str), nil
}

// remoteClients implements admin.Config.RemoteClients. It leaves out nodes that do not answer.
func (n *Node) remoteClients(filter []string) string {
	if n.live.Get("client-list-scope") != "cluster" {
		return ""
	}
	var list strings.Builder
	for _, r := range n.raft.Query(n.running, queryTimeout, clientListQuery, []byte(strings.Join(filter, " ")), n.raft.IsDown) {
		if r.Err != nil {
			n.log.Debug("CLIENT LIST leaves out a node", "node", r.Node.ID, "error", r.Err)
			continue
		}
		for line := range strings.Lines(string(r.Reply)) {
			// A negative ID marks a connection of another node.
			list.WriteString("id=-" + strings.TrimPrefix(strings.TrimSuffix(line, "\n"), "id=") + " node=" + r.Node.ID + "\n")
		}
	}
	return list.String()
}

type killedScripts struct{ Scripts, Logged int }

func (n *Node) serveScriptKill(string, []byte) ([]byte, error) {
	scripts, inLog := n.runaways.Kill()
	return json.Marshal(killedScripts{scripts, inLog})
}

// killScripts runs SCRIPT KILL on all nodes that answer, since each holds back its own clients' scripts.
func (n *Node) killScripts() (scripts, inLog int) {
	scripts, inLog = n.runaways.Kill()
	for _, r := range n.raft.Query(n.running, queryTimeout, scriptKillQuery, nil, n.raft.IsDown) {
		var killed killedScripts
		if r.Err == nil && json.Unmarshal(r.Reply, &killed) == nil {
			scripts, inLog = scripts+killed.Scripts, inLog+killed.Logged
		}
	}
	return scripts, inLog
}
