package bootstrap

import (
	"encoding/json"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

// Invitation is the body of rpc.Invite. It says that a cluster's first node was at the address that is called.
type Invitation struct {
	Cluster string `json:"cluster"`
	From    string `json:"from"` // the caller's peer address
}

// Invite sends an invitation to whichever node is at addr, and returns that node's identity.
func Invite(caller rpc.Client, addr string, invitation Invitation) (peer.Identity, error) {
	to := cluster.Member{PeerAddr: addr}
	body, _ := json.Marshal(invitation) // strings always marshal
	caller.Notify(to, rpc.Invite, body)
	reply, err := caller.Call(to, rpc.Hello, nil, callTimeout)
	if err != nil {
		return peer.Identity{}, err
	}
	var h hello
	err = json.Unmarshal(reply, &h)
	return peer.Identity{Cluster: h.Cluster, Node: h.ID}, err
}

// serveInvite keeps a listening node from bootstrapping alone. One that has a cluster already may
// be reusing the address on purpose, since its predecessor was removed.
func (b *Bootstrap) serveInvite(body []byte) error {
	var invitation Invitation
	if err := json.Unmarshal(body, &invitation); err != nil {
		return err
	}
	if b.cfg.Expect != 1 {
		return nil
	}
	b.NoteCluster(invitation.Cluster, invitation.From)
	if own := b.clusterID(); own != "" && own != invitation.Cluster {
		b.warnOfInvitation.Do(func() {
			b.cfg.Log.Warn("another cluster's first node was at this address, and clients of the two clusters see different data; "+
				"if this node should replace it, stop it and start it with an empty --dir and --join "+invitation.From,
				"cluster", own, "other", invitation.Cluster)
		})
	}
	return nil
}
