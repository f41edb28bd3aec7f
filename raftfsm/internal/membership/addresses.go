package membership

import (
	"slices"

	"coordd/raftfsm/internal/cluster"
)

// addressPlan gives the servers of a configuration the addresses that they have registered. Raft takes no
// address twice, but a node can get that of another which has moved, died or is being removed.
type addressPlan struct {
	servers []cluster.Server
	members []cluster.Member
	reaches func(id string) bool
}

// nextChange returns a server with the address that it should get next.
func (p addressPlan) nextChange() (_ cluster.Server, found bool) {
	for _, s := range p.servers {
		registered := p.registered(s.ID)
		if registered == "" || registered == s.PeerAddr {
			continue
		}
		s.PeerAddr = registered
		if change, possible := p.stepToward(s); possible {
			return change, true
		}
	}
	return cluster.Server{}, false
}

// stepToward returns wanted, or else the server that has its address with an unreachable one. If several
// members have registered an address, it belongs to the one that answers.
func (p addressPlan) stepToward(wanted cluster.Server) (_ cluster.Server, possible bool) {
	contested := slices.ContainsFunc(p.members, func(m cluster.Member) bool { return m.PeerAddr == wanted.PeerAddr && m.ID != wanted.ID })
	if contested && !p.reaches(wanted.ID) {
		return cluster.Server{}, false
	}
	i := slices.IndexFunc(p.servers, func(s cluster.Server) bool { return s.PeerAddr == wanted.PeerAddr })
	if i < 0 {
		return wanted, true
	}
	holder := p.servers[i]
	if p.registered(holder.ID) == "" && !p.reaches(wanted.ID) { // the holder may be there, and leaving
		return cluster.Server{}, false
	}
	holder.PeerAddr = cluster.Unreachable + holder.PeerAddr + "/" + holder.ID
	return holder, true
}

// registered returns "" for a node that has been removed, or has not registered yet.
func (p addressPlan) registered(id string) string {
	if i := cluster.Index(p.members, id); i >= 0 {
		return p.members[i].PeerAddr
	}
	return ""
}
