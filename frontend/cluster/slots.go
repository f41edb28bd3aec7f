package cluster

import (
	"coordd/commands/core"
	"coordd/resp"
	"coordd/ring"
)

// slots lists every range of slots with its group's leader and then those of
// the group's other voters that answer and lead nothing. Clients take a node that
// leads any slots for a master alone, and do not say READONLY to it.
func (c *cluster) slots(client *core.Client, _ []string) resp.Reply {
	r := c.rolesFor(client)
	servers := make([][]resp.Reply, r.Ring.Groups()+1)
	for g := 1; g < len(servers); g++ {
		leader, _ := r.Leader(g)
		servers[g] = []resp.Reply{endpoint(leader)}
		// redis-py takes a MOVED to a listed replica for a failover and stops asking the old
		// master, which would hide the keys of its other groups.
		if c.PerMaster && r.leadsBesides(leader.ID, g) {
			continue
		}
		// A node that is cut off cannot tell who is down, and clients forget the nodes that are not listed.
		group, cutOff := r.Group(g), r.CutOff(g)
		for _, n := range r.Nodes {
			if !r.isMaster(n.ID) && group.IsVoter(n.ID) && (cutOff || !n.Down()) {
				servers[g] = append(servers[g], endpoint(n))
			}
		}
	}
	var rows []resp.Reply
	for _, x := range r.Ring.Ranges() {
		row := []resp.Reply{resp.Int(int64(x.From)), resp.Int(int64(x.To))}
		rows = append(rows, resp.Array(append(row, servers[x.Group]...)...))
	}
	return resp.Array(rows...)
}

// endpoint is a node in SLOTS: where to dial, its id, and what else is known of
// its address, which is nothing.
func endpoint(n ring.Node) resp.Reply {
	host, port := n.Client()
	return resp.Array(resp.Bulk(host), resp.Int(int64(port)), resp.Bulk(n.ID), resp.Map())
}

// shards lists every master with its slots and its replicas. As in Redis, each
// node is in one shard.
func (c *cluster) shards(client *core.Client, _ []string) resp.Reply {
	r := rolesIn(c.Topology(client.TLS()).ReachedAt(client.LocalAddr()).For(false), c.fullyReplicated()) // with both ports of a node, whoever asks
	var shards []resp.Reply
	for _, n := range r.Nodes {
		if !r.isMaster(n.ID) {
			continue
		}
		slots := []resp.Reply{}
		for _, x := range r.slots[n.ID] {
			slots = append(slots, resp.Int(int64(x.From)), resp.Int(int64(x.To)))
		}
		nodes := []resp.Reply{c.member(r, n)}
		for _, replica := range r.replicasOf(n.ID) {
			nodes = append(nodes, c.member(r, replica))
		}
		shards = append(shards, resp.Map(
			resp.Bulk("slots"), resp.Array(slots...),
			resp.Bulk("nodes"), resp.Array(nodes...)))
	}
	return resp.Array(shards...)
}

// member is a node in SHARDS.
func (c *cluster) member(r roles, n ring.Node) resp.Reply {
	host, port := n.Client()
	role, health := "replica", "online"
	if r.isMaster(n.ID) {
		role = "master"
	}
	switch {
	case n.Down() && !r.CutOff(0): // Redis, too, shows a node that it only suspects as online
		health = "fail"
	case role == "replica" && r.full && !r.Group(1).IsVoter(n.ID):
		health = "loading" // it has just joined and gets its vote when it has caught up
	}
	fields := []resp.Reply{
		resp.Bulk("id"), resp.Bulk(n.ID),
	}
	if n.TLSPort != port {
		fields = append(fields, resp.Bulk("port"), resp.Int(int64(port)))
	}
	if n.TLSPort != 0 {
		fields = append(fields, resp.Bulk("tls-port"), resp.Int(int64(n.TLSPort)))
	}
	fields = append(fields,
		resp.Bulk("ip"), resp.Bulk(host),
		resp.Bulk("endpoint"), resp.Bulk(host))
	if !isIP(host) {
		fields = append(fields, resp.Bulk("hostname"), resp.Bulk(host))
	}
	return resp.Map(append(fields,
		resp.Bulk("role"), resp.Bulk(role),
		resp.Bulk("replication-offset"), resp.Int(int64(c.NodeOffset(n.ID))),
		resp.Bulk("health"), resp.Bulk(health))...)
}
