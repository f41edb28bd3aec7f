package certs

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/raftfsm/peer"
)

// failureLifetime is how long a failed handshake counts. A node that needs the connection tries again
// sooner; Raft waits about 10 seconds at most.
const failureLifetime = 15 * time.Second

// errUntrusted marks a peer's certificate that this node's CAs refuse.
var errUntrusted = errors.New("this node refuses the peer's certificate")

// handshakes remembers how the latest connection that the node dialed to each peer went. It is safe for
// concurrent use.
type handshakes struct {
	mu     sync.Mutex           // guards latest
	latest map[string]handshake // by address
}

type handshake struct {
	at  time.Time
	err error
}

func (h *handshakes) record(addr string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.latest[addr] = handshake{time.Now(), err}
}

// problem returns what the handshakes say against this node's files. A peer that the node does not trust
// has a problem of its own, or belongs to another cluster. So it counts only if the node trusts no other.
func (h *handshakes) problem() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.latest, func(_ string, last handshake) bool { return last.err != nil && time.Since(last.at) >= failureLifetime })
	refusing, untrusted, accepting := h.peersWith(peer.ErrCertificateRejected), h.peersWith(errUntrusted), h.peersWith(nil)
	switch {
	case len(refusing) > 0:
		return fmt.Errorf("tls-cert-file is refused by the peers at %s: check that it is a server certificate "+
			"with its intermediates, and that their CA files have its CA", strings.Join(refusing, ", "))
	case len(untrusted) > 0 && len(accepting) == 0:
		return fmt.Errorf("check this node's CAs, and the certificates of the peers at %s: %w", strings.Join(untrusted, ", "), h.latest[untrusted[0]].err)
	}
	return nil
}

// peersWith returns the sorted addresses whose handshake had a result. The caller holds mu.
func (h *handshakes) peersWith(result error) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(h.latest)), func(addr string) bool { return !errors.Is(h.latest[addr].err, result) })
}
