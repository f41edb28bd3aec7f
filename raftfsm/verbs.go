package raftfsm

import (
	"encoding/json"
	"fmt"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/peer"
)

// The requests between nodes. The values are on the wire and never change.
const (
	verbTerms     peer.Verb = 1 // confirm.go
	verbReadIndex peer.Verb = 2 // read.go
	verbProgress  peer.Verb = 3 // progress.go
	verbAgree     peer.Verb = 4 // agree.go
	verbHello     peer.Verb = 5 // founding.go, like the rest
	verbPromise   peer.Verb = 6
	verbForm      peer.Verb = 7
	verbJoin      peer.Verb = 8
	verbTransfer  peer.Verb = 9  // transfer.go
	verbRemove    peer.Verb = 10 // remove.go
	verbHasLeft   peer.Verb = 11 // removed.go
	verbSurvey    peer.Verb = 12 // survey.go; open to nodes that are still bootstrapping
	verbQuery     peer.Verb = 13 // query.go
	verbBroadcast peer.Verb = 15 // broadcast.go
	verbDrain     peer.Verb = 16 // drain.go
	verbSyncDrain peer.Verb = 17 // drain.go
	verbReaches   peer.Verb = 18 // repair.go
	verbGroupCall peer.Verb = 19 // groupcall.go
	verbLeads     peer.Verb = 20 // locate.go
	verbAppend    peer.Verb = 21 // append.go
)

// serveCall answers a request of another node. Nodes of no cluster may only say
// hello and ask to found or join; those of another one may not join.
func (n *Node) serveCall(from peer.Identity, v peer.Verb, body []byte, respond peer.Respond) {
	ours := v < verbHello || v >= verbTransfer && v != verbSurvey || v == verbJoin && from.Cluster != ""
	if ours && (from.Cluster != n.Cluster() || from.Cluster == "") {
		respond(nil, fmt.Errorf("this node belongs to cluster %q, not %q", n.Cluster(), from.Cluster))
		return
	}
	switch v {
	case verbAppend:
		n.serveAppend(body, respond)
	case verbTerms:
		n.serveTerms(body, respond)
	case verbReadIndex:
		n.serveReadIndex(body, respond)
	case verbProgress:
		n.serveProgress(body, respond)
	case verbAgree:
		n.serveAgree(from.Node, body, respond)
	case verbTransfer:
		n.goFunc(func() { n.serveTransfer(body, respond) })
	case verbRemove:
		n.goFunc(func() { n.serveAdmission(string(body), n.admitRemoval, respond) })
	case verbDrain:
		n.goFunc(func() { n.serveAdmission(string(body), n.admitDrain, respond) })
	case verbSyncDrain:
		n.goFunc(func() { n.serveQuestion(string(body), n.syncDrain, respond) })
	case verbReaches:
		n.goFunc(func() { n.serveQuestion(string(body), n.reaches, respond) })
	case verbHasLeft:
		n.goFunc(func() { n.serveHasLeft(from.Node, respond) })
	case verbSurvey:
		respondJSON(respond, n.report())
	case verbGroupCall:
		n.goFunc(func() { n.serveGroupCall(from.Node, body, respond) })
	case verbLeads:
		respondJSON(respond, n.ledGroups())
	case verbQuery:
		n.serveQuery(from.Node, body, respond)
	case verbBroadcast:
		n.serveBroadcast(body, respond)
	case verbHello:
		n.noteCluster(from.Cluster, string(body))
		n.warnOfOtherCluster(from.Cluster, string(body))
		h := n.hello()
		h.Reached = n.witness.of(from.Node)
		respondJSON(respond, h)
	case verbPromise:
		n.goFunc(func() { n.servePromise(from.Node, respond) })
	case verbForm:
		n.goFunc(func() { n.serveForm(from.Node, body, respond) })
	case verbJoin:
		n.goFunc(func() { n.serveJoin(from, body, respond) })
	default:
		respond(nil, fmt.Errorf("unknown request %d: this node runs an older coordd", v))
	}
}

func respondJSON(respond peer.Respond, v any) {
	b, err := json.Marshal(v)
	respond(b, err)
}

// memberAddressee addresses calls to a member. Any other node at its address refuses them,
// so that no node's answer counts as another's.
func memberAddressee(m Member) peer.Addressee { return peer.Addressee{Addr: m.PeerAddr, Node: m.ID} }

// addresseeOf is memberAddressee for a server of a group.
func addresseeOf(id raft.ServerID, addr raft.ServerAddress) peer.Addressee {
	return peer.Addressee{Addr: string(addr), Node: string(id)}
}
