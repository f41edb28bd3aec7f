package raftfsm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"coordd/raftfsm/peer"
)

// join asks a node of an existing cluster to take this one in; a first voter
// that missed the founder's word is in already.
func (n *Node) join(addr string, h hello, obstacles map[string]error) (done bool, err error) {
	if slices.ContainsFunc(h.Voters, func(m Member) bool { return m.ID == n.id }) {
		return true, n.adopt(form{Cluster: h.Cluster, Groups: h.Groups, Voters: h.Voters})
	}
	body, err := json.Marshal(newcomerRequest{n.joinRequest(), n.cfg.SelfRepair})
	if err != nil {
		return false, err
	}
	b, err := n.caller.Call(peer.Addressee{Addr: addr, Node: h.ID}, verbJoin, body, joinTimeout)
	if err != nil {
		text, refused := strings.CutPrefix(err.Error(), refusal)
		switch taken := strings.Contains(text, addressTaken); {
		case taken && n.cfg.SelfRepair:
			err = errors.New("it runs an older coordd, which cannot replace a member")
		case taken:
			text += "; if its data directory is lost, --self-repair yes replaces it automatically"
			fallthrough
		case refused:
			return false, fmt.Errorf("the cluster of %s refuses this node: %s", addr, text)
		}
		obstacles[addr] = err
		return false, nil
	}
	var f form
	if err := json.Unmarshal(b, &f); err != nil {
		return false, err
	}
	return true, n.adopt(f)
}

// newcomerRequest is the body of verbJoin from a node on an empty directory.
type newcomerRequest struct {
	joinRequest
	Replace bool `json:"replace,omitempty"` // the member at the same address, if that is safe
}

// addressTaken is part of the refusal of a newcomer at a member's address, in all versions.
const addressTaken = "is already the address of node"

// joinTimeout bounds one request to join; it needs a leader of the meta group.
const joinTimeout = 5 * time.Second

// refusal opens an error that asking again will not mend.
const refusal = "refused: "

// serveJoin takes a newcomer into the registry. The leaders of the groups do
// the rest (membership.go). A member that has moved is found from here on, though there may
// be no leader to write it down: perhaps there will be one only when it is found.
func (n *Node) serveJoin(from peer.Identity, body []byte, respond peer.Respond) {
	req := newcomerRequest{joinRequest: joinRequest{FeatureVersion: featureV1}}
	if err := json.Unmarshal(body, &req); err != nil {
		respond(nil, err)
		return
	}
	m := req.Member
	if from.Cluster != "" && from.Node == m.ID {
		n.link.Moved(m.ID, m.PeerAddr)
	}
	if err := n.admitJoin(req); err != nil {
		respond(nil, err)
		return
	}
	f := form{Cluster: n.Cluster(), Groups: n.InitialGroups()}
	if n.placed.Load() {
		f.PlacedGroups = n.Groups()
	}
	respondJSON(respond, f)
}

func (n *Node) admitJoin(req newcomerRequest) error {
	ctx, cancel := context.WithTimeout(n.ctx, joinTimeout)
	defer cancel()
	meta := n.Group(MetaGroup)
	if meta == nil {
		return errStarting
	}
	read, cancelRead := context.WithTimeout(ctx, joinTimeout/2) // the reason must reach the caller in time
	defer cancelRead()
	if _, err := meta.ReadIndex(read); err != nil {
		return errors.New("its cluster has no quorum; if a majority of the nodes is lost for good, see coordd help recover")
	}
	if err := n.checkJoinVersion(req.joinRequest); err != nil {
		return err
	}
	if req.Replace && !n.hasTombstone(req.ID) {
		if err := n.replaceMember(ctx, req.Member); err != nil {
			return err
		}
	}
	if err := n.admissible(req.Member); err != nil {
		return err
	}
	return n.registerMember(ctx, req.joinRequest)
}

// admissible refuses a newcomer that would take another node's place.
func (n *Node) admissible(m Member) error {
	if n.hasTombstone(m.ID) {
		return fmt.Errorf("%snode %s was removed from this cluster; to rejoin, keep its data directory and give it another --dir", refusal, m.ID)
	}
	if id := n.memberAt(m.PeerAddr); id != "" && id != m.ID {
		return fmt.Errorf("%s%s %s %s; start that node with its own data directory, or remove it first with CLUSTER FORGET %s",
			refusal, m.PeerAddr, addressTaken, id, id)
	}
	return nil
}

// memberAt returns the ID of the member with that peer address, or "". An initial voter
// that has only just started is not in the registry yet.
func (n *Node) memberAt(addr string) (id string) {
	for _, m := range n.Members() {
		if m.PeerAddr == addr {
			id = m.ID
		}
	}
	for _, s := range n.Group(MetaGroup).raft.GetConfiguration().Configuration().Servers {
		if string(s.Address) == addr && !n.registry.has(nodePrefix+string(s.ID)) && !n.hasTombstone(string(s.ID)) {
			id = string(s.ID)
		}
	}
	return id
}
