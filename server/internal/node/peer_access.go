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
	errOpenPeerPort   = errors.New("any local process could get past that user's rules through the peer port, which has no authentication; " + secretAdvice)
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
	if a.isProtected || !a.needsPassword() {
		return nil
	}
	return errPeerPortClosed
}

// checkStart refuses a node that has a password, and is to have peers that it would not admit.
func (a *peerAccess) checkStart(hasPeers bool) error {
	own, _ := a.users.Own().DefaultUser() // the cluster may override it only until an edit applies
	if hasPeers && !a.isProtected && (a.needsPassword() || a.users.Restricts(own)) {
		return settings.Invalidf("the default user has a password or is restricted, but %w", errOpenPeerPort)
	}
	return nil
}

// checkPassword returns why the clients of this cluster cannot be made to need a password, or nil.
func (a *peerAccess) checkPassword() error {
	if !a.isProtected && a.hasOtherMembers() {
		return fmt.Errorf("the default user was not changed, because %w", errOpenPeerPort)
	}
	return nil
}

// needsPassword reports whether there is anything that a client cannot do without a password.
func (a *peerAccess) needsPassword() bool { return a.users.Restricts(a.users.DefaultUser(false).Rules) }

func (a *peerAccess) hasOtherMembers() bool { return len(a.raft.Servers(shards.Registry)) > 1 }
