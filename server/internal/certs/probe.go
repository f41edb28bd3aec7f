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

// outcome is the result of a TLS handshake with another node.
type outcome int

const (
	noAnswer  outcome = iota
	accepted          // each side accepted the other's certificate
	refused           // the peer refused this node's certificate
	untrusted         // this node refused the peer's
)

// outcomes has an outcome for each peer address.
type outcomes map[string]outcome

func (o outcomes) peersWith(want outcome) (addrs []string) {
	for _, addr := range slices.Sorted(maps.Keys(o)) {
		if o[addr] == want {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// problem returns what the outcomes say against this node's files. An untrusted peer is that
// peer's problem, unless no peer is trusted.
func (o outcomes) problem() error {
	if addrs := o.peersWith(refused); len(addrs) > 0 {
		return fmt.Errorf("tls-cert-file is refused by the peers at %s: it must be a server certificate, "+
			"include its intermediates, and lead to a CA that they trust", strings.Join(addrs, ", "))
	}
	if addrs := o.peersWith(untrusted); len(addrs) > 0 && len(o.peersWith(accepted)) == 0 {
		return fmt.Errorf("this node refuses the certificates of all peers that answer (%s): check them, and its own CAs", strings.Join(addrs, ", "))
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

func probePeer(ctx context.Context, c *credentials, addr string) outcome {
	ifUnauthenticated := noAnswer // until the peer has presented a certificate
	link := peer.NewLink(&peer.Proof{
		Certificate: func() (*tls.Certificate, error) { return &c.own, nil },
		Verify: func(chain []*x509.Certificate) error {
			if _, err := verifyPeer(chain, c.caPool); err != nil {
				ifUnauthenticated = untrusted
				return err
			}
			ifUnauthenticated = refused
			return nil
		},
	}, slog.New(slog.DiscardHandler))
	defer link.Close() // and with it the connection
	defer context.AfterFunc(ctx, link.Close)()
	switch _, err := link.Dial(addr, peer.Preamble{Kind: peer.Calls}, probeTimeout); {
	case err == nil:
		return accepted
	case errors.Is(err, peer.ErrUnproven):
		return ifUnauthenticated
	}
	return noAnswer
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
	for _, addr := range result.peersWith(accepted) {
		m.acceptedAt[addr] = time.Now()
	}
	for addr := range m.acceptedAt {
		result[addr] = accepted
	}
	return result.problem()
}
