package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"coordd/raftfsm/peer"
)

// This file has the steps that draining, removal and self-repair share.

const (
	retryInterval = 50 * time.Millisecond
	// refusalGrace delays a refusal, for a node that has just restarted or is about to be promoted.
	refusalGrace = 3 * memberInterval
)

var errStarting = errors.New("this node is still starting")

// retry repeats attempt until it succeeds, is refused or runs out of time.
func (n *Node) retry(ctx context.Context, attempt func() error) error {
	for {
		err := attempt()
		if err == nil || errors.Is(err, ErrQuorumLoss) || errors.Is(err, ErrNoEligibleLeader) || !n.pause(ctx) {
			return err
		}
	}
}

// pause waits between two attempts. It returns false if there should be no more.
func (n *Node) pause(ctx context.Context) bool {
	select {
	case <-time.After(retryInterval):
		return true
	case <-ctx.Done():
	case <-n.ctx.Done():
	case <-n.left:
	}
	return false
}

// admission checks and records a change to the node with that ID.
type admission func(ctx context.Context, id string) error

// onMetaLeader runs an admission on the meta group's leader, which serves it as v, so that
// concurrent ones see one another. If the leader is too old for that, it runs here.
func (n *Node) onMetaLeader(ctx context.Context, v peer.Verb, id string, admit admission) error {
	addr, leader := n.Group(MetaGroup).raft.LeaderWithID()
	switch string(leader) {
	case "":
		return ErrUnavailable
	case n.id:
		return admit(ctx, id)
	}
	_, err := n.caller.Call(addresseeOf(leader, addr), v, []byte(id), changeLimit(ctx))
	if err == nil {
		return nil
	}
	for _, reason := range []error{ErrQuorumLoss, ErrNoEligibleLeader} {
		if detail, refused := strings.CutPrefix(err.Error(), reason.Error()); refused {
			return fmt.Errorf("%w%s", reason, detail)
		}
	}
	if strings.HasSuffix(err.Error(), unknownVerbText) {
		return admit(ctx, id)
	}
	return err
}

func (n *Node) serveAdmission(id string, admit admission, respond peer.Respond) {
	if meta := n.Group(MetaGroup); meta == nil || !meta.Leads() {
		respond(nil, errNotLeader)
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, changeTimeout)
	defer cancel()
	respond(nil, admit(ctx, id))
}

// admit adds a mark to the registry, along with other changes, if check passes.
func (n *Node) admit(ctx context.Context, mark string, check func() error, also ...change) error {
	n.admitting.Lock()
	defer n.admitting.Unlock()
	for began := time.Now(); ; {
		if _, err := n.Group(MetaGroup).ReadIndex(ctx); err != nil || n.registry.has(mark) {
			return err
		}
		last := time.Since(began) > refusalGrace
		err := check()
		if err == nil {
			return n.change(ctx, append([]change{setMark(mark)}, also...)...)
		}
		if n.ctx.Err() != nil {
			return errStopping // the probes failed for that reason; the next leader decides
		}
		if last || !n.pause(ctx) {
			return err
		}
	}
}

// setMark adds a name whose value has no meaning.
func setMark(name string) change { return change{Name: name, Value: new("yes")} }

// anyPeer asks all other nodes a question about node id and reports whether any said yes.
// Nodes that do not answer in time are ignored.
func (n *Node) anyPeer(v peer.Verb, id string) (yes bool) {
	peers := n.knownNodes()
	delete(peers, n.id)
	answers := make(chan bool, len(peers))
	for _, m := range peers {
		go func() {
			b, _ := n.caller.Call(memberAddressee(m), v, []byte(id), progressTimeout)
			answers <- string(b) == "true"
		}()
	}
	for range peers {
		yes = <-answers || yes
	}
	return yes
}

// serveQuestion answers anyPeer.
func (n *Node) serveQuestion(id string, answer func(context.Context, string) (bool, error), respond peer.Respond) {
	if n.Group(MetaGroup) == nil {
		respond(nil, errStarting)
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, progressTimeout)
	defer cancel()
	yes, err := answer(ctx, id)
	respond(strconv.AppendBool(nil, yes), err)
}
