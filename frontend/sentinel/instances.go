package sentinel

import (
	"net"
	"slices"
	"strconv"

	"coordd/commands/core"
	"coordd/resp"
	"coordd/ring"
)

// view is a topology in the terms of Sentinel.
type view struct {
	ring.Topology
	master ring.Node // the first group's leader, or its stand-in
	known  bool      // whether it is the leader

	sentinelPort bool // whether it is for a client of the Sentinel port
}

// viewFor is the cluster with the addresses that a client should be told.
func (c Config) viewFor(client *core.Client) view {
	v := view{Topology: c.Topology().ReachedAt(client.LocalAddr()).For(client.TLS()), sentinelPort: client.OnSentinelPort()}
	v.master, v.known = v.Leader(1)
	return v
}

// others are all nodes but one.
func (v view) others(but string) []ring.Node {
	var nodes []ring.Node
	for _, n := range v.Nodes {
		if n.ID != but {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// asSentinel returns a node with its address as a Sentinel. A client of the Sentinel port
// would reject an ordinary port, so for that client a node without a Sentinel port is none.
func (v view) asSentinel(n ring.Node) (_ ring.Node, isSentinel bool) {
	if !v.sentinelPort {
		return n, true
	}
	host, _ := n.Client()
	n.ClientAddr = net.JoinHostPort(host, strconv.Itoa(n.SentinelPort))
	return n, n.SentinelPort != 0
}

// otherSentinels returns the other nodes as Sentinels.
func (v view) otherSentinels() (nodes []ring.Node) {
	for _, n := range v.others(v.Self) {
		if other, isSentinel := v.asSentinel(n); isSentinel {
			nodes = append(nodes, other)
		}
	}
	return nodes
}

// servesKeys reports whether this node knows the leader of any data group.
func (v view) servesKeys() bool {
	return slices.ContainsFunc(v.Groups, func(g ring.GroupInfo) bool { return g.ID > 0 && g.LeaderID != "" })
}

// majority is how many votes of the first group elect a leader.
func (v view) majority() int { return len(v.Group(1).Voters)/2 + 1 }

// instance is a description being written: field, value, ..., all of them
// strings, in the order of Redis Sentinel.
type instance []resp.Reply

func (i *instance) add(field, value string) {
	*i = append(*i, resp.Bulk(field), resp.Bulk(value))
}

func (i *instance) number(field string, n int64) { i.add(field, strconv.FormatInt(n, 10)) }

// flagsOf returns a role with the flags that tell whether the node is down.
func flagsOf(n ring.Node, role string) string {
	if n.Down() {
		return "s_down," + role + ",disconnected"
	}
	return role
}

// masterIsDown reports whether the first group has no leader. A node that is cut off cannot tell.
func (v view) masterIsDown() bool { return v.Group(1).LeaderID == "" && !v.CutOff(1) }

// masterFlags never has s_down for a stand-in, unlike Sentinel's for a master that it cannot
// reach: node-redis would refuse it, and keep asking this node instead of the next.
func (v view) masterFlags() string {
	switch {
	case v.known:
		return flagsOf(v.master, "master")
	case v.masterIsDown():
		return "o_down,master"
	}
	return "master"
}

// describe begins an instance with what masters, replicas and Sentinels have in
// common.
func describe(name string, n ring.Node, flags string) *instance {
	host, port := n.Client()
	silent, unanswered := n.Silent.Milliseconds(), int64(0)
	if n.Down() {
		unanswered = silent
	}
	i := &instance{}
	i.add("name", name)
	i.add("ip", host)
	i.number("port", int64(port))
	i.add("runid", n.ID)
	i.add("flags", flags)
	i.number("link-pending-commands", 0)
	i.number("link-refcount", 1)
	i.number("last-ping-sent", unanswered)
	i.number("last-ok-ping-reply", silent)
	i.number("last-ping-reply", silent)
	if n.Down() {
		i.number("s-down-time", (n.Silent - ring.DownAfter).Milliseconds())
	}
	i.number("down-after-milliseconds", ring.DownAfter.Milliseconds())
	return i
}

// role is what was last heard of a node's part.
func (i *instance) role(n ring.Node, role string) {
	i.number("info-refresh", n.Silent.Milliseconds())
	i.add("role-reported", role)
	i.number("role-reported-time", n.Silent.Milliseconds())
}

func (s *sentinel) master(v view) resp.Reply {
	i := describe(s.MasterName, v.master, v.masterFlags())
	i.role(v.master, "master")
	i.number("config-epoch", int64(v.Epoch))
	i.number("num-slaves", int64(len(v.others(v.master.ID))))
	i.number("num-other-sentinels", int64(len(v.otherSentinels())))
	i.number("quorum", int64(v.majority()))
	i.number("failover-timeout", s.FailoverTimeout.Milliseconds())
	i.number("parallel-syncs", int64(max(1, len(v.others(v.master.ID)))))
	return resp.Map(*i...)
}

func (s *sentinel) masters(client *core.Client, _ []string) resp.Reply {
	return resp.Array(s.master(s.viewFor(client)))
}

func (s *sentinel) replicas(v view) resp.Reply {
	masterHost, masterPort := v.master.Client()
	list := []resp.Reply{}
	for _, n := range v.others(v.master.ID) {
		flags := flagsOf(n, "slave")
		if n.ID == v.Self && v.CutOff(1) { // it cannot serve reads
			flags = "s_down,slave"
		}
		i := describe(n.ClientAddr, n, flags)
		i.role(n, "slave")
		link, downFor, priority := "ok", int64(0), int64(100)
		if !v.known || n.Down() {
			link, downFor = "err", n.Silent.Milliseconds()
		}
		if !v.Group(1).IsVoter(n.ID) || s.Drained != nil && s.Drained(n.ID) {
			priority = 0
		}
		i.number("master-link-down-time", downFor)
		i.add("master-link-status", link)
		i.add("master-host", masterHost)
		i.number("master-port", int64(masterPort))
		i.number("slave-priority", priority)
		i.number("slave-repl-offset", int64(s.NodeOffset(n.ID)))
		i.number("replica-announced", 1)
		list = append(list, resp.Map(*i...))
	}
	return resp.Array(list...)
}

func (s *sentinel) sentinels(v view) resp.Reply {
	list := []resp.Reply{}
	for _, n := range v.otherSentinels() {
		i := describe(n.ID, n, flagsOf(n, "sentinel"))
		i.number("last-hello-message", n.Silent.Milliseconds())
		i.add("voted-leader", "?")
		i.number("voted-leader-epoch", 0)
		list = append(list, resp.Map(*i...))
	}
	return resp.Array(list...)
}

// masterAddr is nil if the node could only name itself and serves nothing, so that the client asks another.
func (s *sentinel) masterAddr(client *core.Client, args []string) resp.Reply {
	v := s.viewFor(client)
	if args[2] != s.MasterName || v.master.ID == v.Self && !v.servesKeys() {
		return resp.NullArray
	}
	host, port := v.master.Client()
	return resp.Array(resp.Bulk(host), resp.Bulk(strconv.Itoa(port)))
}

// infoCache lists the master first, then the replicas, each with the age of its
// INFO in ms and the INFO, or nil. Redis says nothing of a name it does not know.
func (s *sentinel) infoCache(client *core.Client, args []string) resp.Reply {
	found := []resp.Reply{}
	for _, name := range args[2:] {
		if name != s.MasterName || len(found) > 0 {
			continue
		}
		v := s.viewFor(client)
		pages := []resp.Reply{}
		for _, n := range append([]ring.Node{v.master}, v.others(v.master.ID)...) {
			text := resp.Null
			if n.ID == v.Self {
				text = resp.Bulk(s.Info(client))
			}
			pages = append(pages, resp.Array(resp.Int(n.Silent.Milliseconds()), text))
		}
		found = append(found, resp.Bulk(s.MasterName), resp.Array(pages...))
	}
	return resp.Array(found...)
}

func (s *sentinel) myID(*core.Client, []string) resp.Reply { return resp.Bulk(s.Topology().Self) }

func pendingScripts(*core.Client, []string) resp.Reply { return resp.Array() }
