package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/raftfsm/peer"
)

const (
	probeTimeout = time.Second
	// acceptanceLifetime is how long a peer that has accepted a certificate is not asked again.
	acceptanceLifetime = 10 * time.Second
)

// outcome is the result of a TLS handshake with another node. It is zero if the peer did not answer.
type outcome struct {
	answered bool
	accepted bool // the peer accepted this node's certificate
	trusted  bool // this node's CAs accept the peer's
}

var success = outcome{answered: true, accepted: true, trusted: true}

// outcomes has an outcome for each peer address.
type outcomes map[string]outcome

func (all outcomes) peersWhere(matches func(outcome) bool) (addrs []string) {
	for _, addr := range slices.Sorted(maps.Keys(all)) {
		if matches(all[addr]) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// allSucceeded is false if there are no peers.
func (all outcomes) allSucceeded() bool {
	return len(all) > 0 && len(all.peersWhere(func(o outcome) bool { return o != success })) == 0
}

// problem returns what the outcomes say against this node's files. A node that is not trusted
// reports that itself, and may belong to another cluster. So such nodes count only if they are at
// least as many as the trusted ones, including this one.
func (all outcomes) problem() error {
	trusted := all.peersWhere(func(o outcome) bool { return o.trusted })
	untrusted := all.peersWhere(func(o outcome) bool { return o.answered && !o.trusted })
	isOutnumbered := len(untrusted) >= len(trusted)+1
	refusing := all.peersWhere(func(o outcome) bool { return o.answered && !o.accepted && (o.trusted || isOutnumbered) })
	switch {
	case len(refusing) > 0:
		return fmt.Errorf("tls-cert-file is refused by the peers at %s: check that it is a server certificate "+
			"with its intermediates, and that their CA files have its CA", strings.Join(refusing, ", "))
	case isOutnumbered:
		return fmt.Errorf("this node refuses the certificates of the peers at %s: check them, and its own CAs", strings.Join(untrusted, ", "))
	}
	return nil
}

// probePeers opens a new connection with c to each peer. Established connections say nothing
// about certificates that were loaded later.
func probePeers(ctx context.Context, c *credentials, addrs []string) outcomes {
	result := outcomes{}
	var mu sync.Mutex // guards result
	var probes sync.WaitGroup
	for _, addr := range addrs {
		probes.Go(func() {
			o := probePeer(ctx, c, addr)
			mu.Lock()
			defer mu.Unlock()
			result[addr] = o
		})
	}
	probes.Wait()
	return result
}

// probePeer completes the handshake also with a peer that it does not trust, to learn that peer's
// answer. It sends nothing but the certificate and an empty preamble.
func probePeer(ctx context.Context, c *credentials, addr string) outcome {
	var o outcome
	link := peer.NewLink(&peer.Proof{
		Certificate: func() (*tls.Certificate, error) { return &c.own, nil },
		Verify: func(chain []*x509.Certificate) error {
			_, err := verifyPeer(chain, c.caPool)
			o = outcome{answered: true, trusted: err == nil}
			return nil
		},
	}, slog.New(slog.DiscardHandler))
	defer link.Close() // and with it the connection
	defer context.AfterFunc(ctx, link.Close)()
	_, err := link.Dial(addr, peer.Preamble{Kind: peer.Calls}, probeTimeout)
	if err != nil && !errors.Is(err, peer.ErrUnproven) {
		return outcome{}
	}
	o.accepted = err == nil
	return o
}

// peerMonitor follows whether the other nodes accept the certificate in use. It is not safe for
// concurrent use.
type peerMonitor struct {
	credentials *credentials
	acceptedAt  map[string]time.Time // when each peer last accepted them, by address
}

// check asks the peers that have not accepted c lately, and returns what speaks against it.
func (m *peerMonitor) check(ctx context.Context, c *credentials, addrs []string) error {
	if c != m.credentials {
		m.credentials, m.acceptedAt = c, map[string]time.Time{}
	}
	maps.DeleteFunc(m.acceptedAt, func(_ string, at time.Time) bool { return time.Since(at) >= acceptanceLifetime })
	result := probePeers(ctx, c, slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool {
		_, isRecent := m.acceptedAt[addr]
		return isRecent
	}))
	for _, addr := range result.peersWhere(func(o outcome) bool { return o == success }) {
		m.acceptedAt[addr] = time.Now()
	}
	for addr := range m.acceptedAt {
		result[addr] = success
	}
	return result.problem()
}
