package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"coordd/internal/features"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/bootstrap"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
)

// Joiner admits new nodes to the registry, and keeps this node's own addresses there. Each
// group's Reconciler does the rest.
type Joiner struct {
	*Admin
	Inviter        *Inviter
	Zone           string
	FeatureVersion func() int            // the highest of this node's groups
	Upgrading      func() bool           // see feature.Upgrade.Pending
	Form           func() bootstrap.Form // without voters
	Moved          func(id, addr string) // see peer.Link.Moved
}

// Run registers this node whenever the registry lacks its current addresses, until it stops.
func (j *Joiner) Run() {
	wait.EveryTick(j.Context, cluster.MembershipInterval, func() {
		j.Inviter.RecordAddress()
		m, _ := j.Registry.Member(j.Self.ID)
		if m == j.Self && j.Registry.Zone(m.ID) == j.Zone || j.Registry.IsRemoved(j.Self.ID) {
			return
		}
		if err := j.register(); err != nil {
			j.Log.Debug("not registered yet", "error", err)
		}
	})
}

// register asks at every known address if there is no leader. This node may have moved, and then
// a leader looks for it at its old address.
func (j *Joiner) register() (err error) {
	if j.metaLeader().ID != "" {
		ctx, cancel := context.WithTimeout(j.Context, cluster.ChangeTimeout)
		defer cancel()
		return j.Registry.Register(ctx, j.Self, j.Zone)
	}
	body, _ := json.Marshal(bootstrap.JoinRequest{Member: j.Self, FeatureVersion: features.Latest, Zone: j.Zone}) // always marshals
	for _, m := range j.knownAddresses() {
		if _, err = j.Peers.Call(m, rpc.Join, body, bootstrap.JoinTimeout); err == nil {
			break
		}
	}
	return err
}

// Serve answers rpc.Join. A member's new address is used at once, since there may be no leader
// to record it until that member can be reached.
func (j *Joiner) Serve(r rpc.Request) ([]byte, error) {
	var req bootstrap.JoinRequest
	if err := json.Unmarshal(r.Body, &req); err != nil {
		return nil, err
	}
	returns := r.Member && r.From.Node == req.ID
	if returns {
		j.Moved(req.ID, req.PeerAddr)
	}
	if err := j.admitJoin(req, returns); err != nil {
		return nil, err
	}
	return json.Marshal(j.Form())
}

// admitJoin registers a new node, or one that returns with a data directory of this cluster.
func (j *Joiner) admitJoin(req bootstrap.JoinRequest, returns bool) error {
	if !j.Groups.Hosts(meta) {
		return cluster.ErrStarting
	}
	if j.Upgrading() {
		return errors.New("its cluster admits no node until its upgrade has finished, which needs every member; its log says what to do")
	}
	ctx, cancel := context.WithTimeout(j.Context, bootstrap.JoinTimeout)
	defer cancel()
	read, cancelRead := context.WithTimeout(ctx, bootstrap.JoinTimeout/2) // the reason must reach the caller in time
	defer cancelRead()
	if j.Registry.Sync(read) != nil {
		return errors.New("its cluster has no quorum; if a majority of the nodes is lost for good, see coordd help recover")
	}
	if v := j.FeatureVersion(); req.FeatureVersion < v {
		return fmt.Errorf(bootstrap.Refused+bootstrap.AtVersion+", which this node does not support; upgrade its coordd binary", v)
	}
	if old := j.memberAt(req.PeerAddr); req.Replace && old != "" && old != req.ID && !j.Registry.IsRemoved(req.ID) {
		if err := j.replace(ctx, old, req.Member); err != nil {
			return fmt.Errorf("cannot replace node %s yet: %w", old, err)
		}
	}
	if j.Registry.IsRemoved(req.ID) || returns && j.isUnknown(req.ID) {
		return fmt.Errorf("%snode %s was removed from this cluster; to rejoin, keep its data directory and give it another --dir", bootstrap.Refused, req.ID)
	}
	if id := j.memberAt(req.PeerAddr); id != "" && id != req.ID {
		return fmt.Errorf("%s%s %s %s; start that node with its own data directory, or remove it first with CLUSTER FORGET %s",
			bootstrap.Refused, req.PeerAddr, bootstrap.AddressTaken, id, id)
	}
	return j.Registry.Register(ctx, req.Member, req.Zone)
}

// memberAt returns the ID of the member with that peer address, or "". An initial voter
// that has only just started is not in the registry yet.
func (j *Joiner) memberAt(addr string) (id string) {
	for _, m := range j.Registry.Members() {
		if m.PeerAddr == addr {
			id = m.ID
		}
	}
	for _, s := range j.Groups.Servers(meta) {
		if _, registered := j.Registry.Member(s.ID); s.PeerAddr == addr && !registered && !j.Registry.IsRemoved(s.ID) {
			id = s.ID
		}
	}
	return id
}

// replace is self-repair. A node that lost its data directory has forgotten its votes and log, so
// it joins under a new ID, once the old one is gone and every group has a quorum without it.
func (j *Joiner) replace(ctx context.Context, old string, node cluster.Member) error {
	if err := j.confirmQuorums(ctx, j.Groups.Required()); err != nil {
		return err
	}
	if j.isAlive(old) || j.memberAt(node.PeerAddr) != old { // only now, since the wait for a quorum can be long
		return errors.New("it is still running, or answered a moment ago")
	}
	if _, err := j.Peers.Call(node, rpc.Hello, nil, monitor.ProbeTimeout); err != nil {
		return fmt.Errorf("%s does not lead to the new node: %s", node.PeerAddr, rpc.Reason(err))
	}
	if j.Registry.IsDrained(old) {
		if err := j.Registry.SetDrained(ctx, node.ID, true); err != nil {
			return err
		}
	}
	if err := j.Remove(ctx, old); err != nil {
		return err
	}
	j.Log.Info("self-repair: replaced a node that lost its data directory", "addr", node.PeerAddr, "old", old, "new", node.ID)
	return nil
}
