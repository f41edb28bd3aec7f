package certs

import (
	"crypto/x509"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/raftfsm/peer"
)

var quiet = slog.New(slog.DiscardHandler)

// member is a node's certificate files and its peer port.
type member struct {
	*Files
	dir      string
	listener *peer.Listener
	others   []*member
}

// startMembers starts one member for each certificate. trusted returns the CAs of each.
func startMembers(t *testing.T, certs []*issued, trusted func(i int) []*issued) []*member {
	members := make([]*member, len(certs))
	for i, cert := range certs {
		m := &member{dir: t.TempDir()}
		members[i] = m
		own := filepath.Join(m.dir, "own")
		settings := map[string]string{"tls-cert-file": own, "tls-key-file": own, "tls-ca-cert-file": filepath.Join(m.dir, "cas")}
		m.Files = NewFiles(Config{Setting: func(name string) string { return settings[name] }, ForPeers: true, Log: quiet})
		m.write("own", cert)
		m.write("cas", trusted(i)...)
		must(0, m.Load())
		m.listener = must(peer.Listen("127.0.0.1:0", peer.NewLink(m.PeerAuth(), quiet), func(net.Conn, peer.Preamble) error { return nil }))
		m.listener.Serve()
		t.Cleanup(func() { m.listener.Close() })
	}
	for i, m := range members {
		m.others = slices.Concat(members[:i], members[i+1:])
	}
	return members
}

func (m *member) write(file string, certs ...*issued) {
	must(0, os.WriteFile(filepath.Join(m.dir, file), encode(certs...), 0o600))
}

// dialOthers opens a connection to each other member, as a node does when it needs one.
func (m *member) dialOthers() {
	link := peer.NewLink(m.PeerAuth(), quiet)
	defer link.Close()
	for _, other := range m.others {
		_, _ = link.Dial(other.listener.Addr().String(), peer.Preamble{Kind: peer.Calls}, time.Minute) // Health reports errors
	}
}

func (m *member) expect(t *testing.T, inUse, problem string) {
	t.Helper()
	m.Refresh()
	m.dialOthers()
	name, err := m.current.Load().own.Leaf.Subject.CommonName, m.Health().Problem
	if name != inUse || (err == nil) != (problem == "") || err != nil && !strings.Contains(err.Error(), problem) {
		t.Errorf("%s is in use (problem: %v), want %s and %q", name, err, inUse, problem)
	}
}

// ageHandshakes makes the earlier failures too old to count.
func (m *member) ageHandshakes() {
	for addr, last := range m.handshakes.latest {
		m.handshakes.latest[addr] = handshake{last.at.Add(-failureLifetime), last.err}
	}
}

func valid(name string, issuer *issued, uses ...x509.ExtKeyUsage) *issued {
	return issue(name, issuer, -day, day, uses...)
}

func startWithOneCA(t *testing.T) (ca *issued, a, b, c *member) {
	ca = valid("ca", nil)
	members := startMembers(t, []*issued{valid("a", ca), valid("b", ca), valid("c", ca)}, func(int) []*issued { return []*issued{ca} })
	return ca, members[0], members[1], members[2]
}

func TestEachNodeTrustsOnlyTheOthers(t *testing.T) {
	certs := []*issued{valid("a", nil), valid("b", nil), valid("c", nil)}
	members := startMembers(t, certs, func(i int) []*issued { return []*issued{certs[(i+1)%3], certs[(i+2)%3]} })
	a, b, c := members[0], members[1], members[2]
	a.expect(t, "a", "")

	renewed := valid("a2", nil)
	a.write("own", renewed)
	b.write("cas", renewed, certs[2])
	b.expect(t, "b", "")
	a.expect(t, "a2", "refused by the peers at "+c.listener.Addr().String()+":")
	c.write("cas", renewed, certs[1])
	c.expect(t, "c", "")
	a.expect(t, "a2", "")
}

func TestPeersRefuseWhatTheNodeItselfTrusts(t *testing.T) {
	ca, a, b, c := startWithOneCA(t)
	a.expect(t, "a", "")
	next := valid("next", nil)
	a.write("cas", ca, next)
	a.write("own", valid("a2", next))
	a.expect(t, "a2", "refused by the peers")
	b.expect(t, "b", "") // another node's certificate is not its problem

	b.listener.Stop() // the refusal of a peer that is down counts for a while
	c.write("cas", ca, next)
	c.expect(t, "c", "")
	a.expect(t, "a2", "refused by the peers at "+b.listener.Addr().String()+":")
	a.ageHandshakes()
	a.expect(t, "a2", "")

	c.write("cas", ca) // a peer changes its mind
	must(0, c.Load())
	a.expect(t, "a2", "refused by the peers")
}

func TestAllNodesChangeTheirCAAtOnce(t *testing.T) {
	_, a, b, c := startWithOneCA(t)
	next := valid("next", nil)
	for _, m := range []*member{a, b, c} {
		m.write("cas", next)
		m.write("own", valid("new", next))
	}
	a.expect(t, "new", "this node refuses the peer's certificate: x509: certificate signed by unknown authority")
	b.expect(t, "new", "")
	c.dialOthers()
	if c.Health().Problem == nil {
		t.Error("the node that is left behind reports nothing")
	}
	for _, m := range []*member{c, b, a} {
		m.expect(t, "new", "")
	}
}

func TestACertificateMustLeadToOneOfTheNodesCAs(t *testing.T) {
	ca, a, b, c := startWithOneCA(t)
	own := valid("a2", nil)
	for _, m := range []*member{b, c} {
		m.write("cas", ca, own)
		must(0, m.Load())
	}
	a.write("own", own)
	a.expect(t, "a", "lead to one of this node's CAs")
	a.write("cas", ca, own)
	a.expect(t, "a2", "")
}

func TestAWrongCAFileIsNotUsed(t *testing.T) {
	ca, a, _, _ := startWithOneCA(t)
	a.write("cas", valid("wrong", nil))
	a.expect(t, "a", "the changed TLS files are not in use")
	a.write("cas", ca)
	a.expect(t, "a", "")
}

func TestANodeStartsWithAClientCertificate(t *testing.T) {
	ca := valid("ca", nil)
	members := startMembers(t, []*issued{valid("a", ca, x509.ExtKeyUsageClientAuth), valid("b", ca)}, func(int) []*issued { return []*issued{ca} })
	members[0].expect(t, "a", "not a valid server certificate")
	members[0].write("own", valid("a2", ca))
	members[0].expect(t, "a2", "")
}

func TestTheOldCAIsKeptWhileAPeerNeedsIt(t *testing.T) {
	old, next := valid("old", nil), valid("next", nil)
	members := startMembers(t, []*issued{valid("a", old), valid("b", next), valid("c", old)}, func(int) []*issued { return []*issued{old, next} })
	a, c := members[0], members[2]
	a.write("cas", next)
	a.expect(t, "a", "the changed TLS files are not in use")
	c.listener.Stop()
	a.expect(t, "a", "the changed TLS files are not in use")
}

func TestANodeStartsWithTheWrongCA(t *testing.T) {
	ca := valid("ca", nil)
	trusted := [][]*issued{{valid("wrong", nil)}, {ca}}
	members := startMembers(t, []*issued{valid("a", ca), valid("b", ca)}, func(i int) []*issued { return trusted[i] })
	members[0].expect(t, "a", "check this node's CAs")
	must(0, members[0].Load()) // as SIGHUP does
	if members[0].Health().Problem == nil {
		t.Error("a reload of the same files hides the problem")
	}
	members[0].write("cas", ca)
	members[0].expect(t, "a", "")
}

// Each digit is the CA of a node. A node that is alone may be another cluster's node at a dead member's address.
func TestANodeThatTrustsNoOtherReportsIt(t *testing.T) {
	cas := map[byte]*issued{'0': valid("ca 0", nil), '1': valid("ca 1", nil), '2': valid("ca 2", nil)}
	for sides, want := range map[string]string{"01": "!!", "001": "..!", "00012": "...!!"} {
		var certs []*issued
		for i := range sides {
			certs = append(certs, valid("node", cas[sides[i]]))
		}
		for i, m := range startMembers(t, certs, func(i int) []*issued { return []*issued{cas[sides[i]]} }) {
			m.dialOthers()
			if problem := m.Health().Problem; (problem != nil) != (want[i] == '!') {
				t.Errorf("%s: node %d reports %v", sides, i, problem)
			}
		}
	}
}
