package node

import (
	"errors"
	"fmt"

	"coordd/frontend/acl"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
)

const secretAdvice = "stop all nodes, and start them with the same cluster-secret-file (16 random characters or more) or with tls-cluster"

var (
	errPeerPortClosed = errors.New("this node's clients need a password, so it admits no peer without authentication; " + secretAdvice)
	errOpenPeerPort   = errors.New("any local process could get past the password through the peer port, which has no authentication; " + secretAdvice)
)

// peerAccess keeps the peer port from being a way past the clients' password, since a peer may do everything.
// Without peer authentication, a single node that needs a password admits no peer, and several nodes cannot have one.
type peerAccess struct {
	users *acl.Users
	raft  *shards.Raft
	// isProtected is set before Raft opens, if peers authenticate or the network is a test's own.
	isProtected bool
}

// admit decides about a connection to the peer port.
func (a *peerAccess) admit() error {
	if a.isProtected || a.users.Open() {
		return nil
	}
	return errPeerPortClosed
}

// checkStart refuses a node that has a password, and is to have peers that it would not admit.
func (a *peerAccess) checkStart(hasPeers bool) error {
	if hasPeers && !a.isProtected && (!a.users.Open() || a.users.HasOwnPassword()) {
		return settings.Invalidf("clients need a password, but %w", errOpenPeerPort)
	}
	return nil
}

// checkPassword returns why the clients of this cluster cannot be made to need a password, or nil.
func (a *peerAccess) checkPassword() error {
	if !a.isProtected && a.hasOtherMembers() {
		return fmt.Errorf("nothing was changed, because %w", errOpenPeerPort)
	}
	return nil
}

func (a *peerAccess) hasOtherMembers() bool { return len(a.raft.Servers(shards.Registry)) > 1 }
