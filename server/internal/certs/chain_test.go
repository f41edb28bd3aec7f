package certs

import (
	"crypto/rand"
	"crypto/x509"
	"testing"
	"time"
)

// reissue returns a version of c with the same name and key.
func reissue(c, issuer *issued, from, to time.Duration) *issued {
	template := *c.cert
	template.NotBefore, template.NotAfter = time.Now().Add(from), time.Now().Add(to)
	der := must(x509.CreateCertificate(rand.Reader, &template, issuer.cert, &c.key.PublicKey, issuer.key))
	return &issued{cert: must(x509.ParseCertificate(der)), key: c.key}
}

// Without tls-cluster, and with a CA of the clients that has nothing to do with the chain.
func TestDatesAndLinksOfPresentedChains(t *testing.T) {
	type chainCase struct {
		after             []*issued // the leaf
		problem, expiring string
	}
	withNode(t, false, func(n *node) {
		root := issue("public root", nil, -day, 400*day)
		upper := issue("upper", root, -day, 30*day)
		lower := issue("lower", upper, -day, 60*day)
		leaf := issue("leaf", lower, -day, 90*day)
		otherRoot := issue("other root", nil, -2*day, -day)
		other := issue("other", root, -day, day)
		expiredLower := reissue(lower, upper, -day, -time.Hour)
		for name, c := range map[string]chainCase{
			"leaf alone":                     {nil, "", "leaf"},
			"in order":                       {[]*issued{lower, upper}, "", "upper"},
			"with its root":                  {[]*issued{lower, upper, root}, "", "upper"},
			"out of order":                   {[]*issued{root, upper, lower}, "", "upper"},
			"cert.pem and fullchain.pem":     {[]*issued{leaf, lower, upper}, "", "upper"},
			"ends early":                     {[]*issued{lower}, "", "lower"},
			"unrelated expired root":         {[]*issued{lower, upper, otherRoot}, "", "upper"},
			"complete, with another":         {[]*issued{lower, other, upper, root}, "", "upper"},
			"old and renewed intermediate":   {[]*issued{expiredLower, lower, upper}, "", "upper"},
			"root, and an expired cross one": {[]*issued{lower, upper, reissue(root, otherRoot, -day, -time.Hour), root}, "", "upper"},
			"root, and a path that expired":  {[]*issued{lower, upper, root, reissue(root, otherRoot, -day, 500*day), otherRoot}, "", "upper"},
			"first intermediate expired":     {[]*issued{expiredLower, upper}, `"CN=lower" in the chain of tls-cert-file expired`, ""},
			"second intermediate too early":  {[]*issued{lower, reissue(upper, root, day, 2*day)}, "is not valid before", ""},
			"root expired":                   {[]*issued{lower, upper, reissue(root, root, -day, -time.Hour)}, `"CN=public root" in the chain`, ""},
			"wrong first intermediate":       {[]*issued{other}, "wrong intermediates", ""},
			"a spare intermediate":           {[]*issued{lower, other}, "", "lower"},
			"second has another key":         {[]*issued{lower, issue("upper", root, -day, day)}, `candidate authority certificate "upper"`, ""},
			"same name, another key":         {[]*issued{issue("lower", upper, -day, day), upper}, "wrong intermediates", ""},
			"root without the intermediates": {[]*issued{root}, "wrong intermediates", ""},
		} {
			n.t.Log(name)
			n.write("tls-cert-file", issue("first", nil, -day, day))
			n.expect("first", "")
			n.write("tls-cert-file", append([]*issued{leaf}, c.after...)...)
			if c.problem != "" {
				n.expect("first", c.problem)
				continue
			}
			n.expect("leaf", "")
			if got := n.Health().Expiring.Subject.CommonName; got != c.expiring {
				n.t.Errorf("%s: %s expires first, want %s", name, got, c.expiring)
			}
		}
	})
}

func TestAnIntermediateExpiresWhileInUse(t *testing.T) {
	for _, forPeers := range []bool{false, true} {
		withNode(t, forPeers, func(n *node) {
			n.write("tls-cert-file", issue("long", n.intermediate, -day, 90*day), n.intermediate)
			n.expect("long", "")
			time.Sleep(21 * day)
			n.expect("long", `"CN=intermediate" in the chain of tls-cert-file expired`)
			n.write("tls-cert-file", issue("renewed", n.root, 0, day))
			n.expect("renewed", "")
		})
	}
}

func TestAChainThatReachesAConfiguredCAIsComplete(t *testing.T) {
	withNode(t, false, func(n *node) {
		n.write("tls-cert-file", issue("direct", n.root, 0, day), n.intermediate)
		n.expect("direct", "")
	})
}

func TestAnExpiredRootBehindATrustedIntermediate(t *testing.T) {
	withNode(t, true, func(n *node) {
		n.write("tls-ca-cert-file", n.intermediate, reissue(n.root, n.root, -day, -time.Hour))
		n.write("tls-cert-file", issue("alone", n.intermediate, 0, day))
		n.expect("alone", "")
		n.write("tls-cert-file", issue("chained", n.intermediate, 0, day), n.intermediate)
		n.expect("chained", "")
	})
}

func TestAFaultyChainIsNotReplacedByAnExpiredCertificate(t *testing.T) {
	withNode(t, false, func(n *node) {
		n.write("tls-cert-file", issue("long", n.intermediate, -day, 90*day), n.intermediate)
		n.expect("long", "")
		time.Sleep(21 * day)
		n.write("tls-cert-file", issue("expired", n.root, -day, -time.Hour))
		n.expect("long", `"CN=intermediate" in the chain`)
		n.write("tls-cert-file", issue("renewed", n.intermediate, -day, 90*day), n.intermediate)
		n.expect("renewed", `"CN=intermediate" in the chain`)
	})
}

// Clients that trust only the root need the intermediate that the node presents.
func TestTheNodesOwnCAsDoNotHideAFaultyIntermediate(t *testing.T) {
	for _, forPeers := range []bool{false, true} {
		withNode(t, forPeers, func(n *node) {
			n.write("tls-ca-cert-file", n.root, n.intermediate)
			n.expect("first", "")
			for problem, intermediate := range map[string]*issued{
				"expired at":          reissue(n.intermediate, n.root, -day, -time.Hour),
				"wrong intermediates": issue("intermediate", n.root, -day, day),
			} {
				n.write("tls-cert-file", issue("renewed", n.intermediate, 0, day), intermediate)
				n.expect("first", problem)
			}
			n.write("tls-cert-file", issue("stale root", n.root, 0, day), issue("root", nil, -day, day))
			n.expect("stale root", "")
		})
	}
}

func TestOneOfTwoPathsExpires(t *testing.T) {
	for _, forPeers := range []bool{false, true} {
		withNode(t, forPeers, func(n *node) {
			oldRoot := issue("old root", nil, -day, day)
			crossSigned := reissue(n.intermediate, oldRoot, -day, 90*day)
			n.write("tls-ca-cert-file", oldRoot, n.root)
			n.write("tls-cert-file", issue("both", n.intermediate, 0, 10*day), crossSigned, oldRoot, n.intermediate, n.root)
			n.expect("both", "")
			if got := n.Health().Expiring.Subject.CommonName; got != "both" {
				n.t.Errorf("%s expires first", got)
			}
			time.Sleep(2 * day)
			n.expect("both", "")
		})
	}
}

func TestAFaultThatPeersIgnoreLetsNoForeignCertificateIn(t *testing.T) {
	withNode(t, true, func(n *node) {
		n.write("tls-ca-cert-file", n.intermediate)
		crossSigned := reissue(n.root, issue("old root", nil, -day, day), -day, day)
		n.write("tls-cert-file", issue("working", n.intermediate, 0, 10*day), n.intermediate, crossSigned)
		n.expect("working", "")
		time.Sleep(2 * day)
		n.write("tls-cert-file", issue("foreign", nil, 0, day))
		n.expect("working", `"CN=root" in the chain of tls-cert-file expired`)
		n.write("tls-cert-file", issue("renewed", n.intermediate, 0, 10*day), n.intermediate)
		n.expect("renewed", "")
	})
}

func TestPeersNeedNoCrossCertificateOfTheirRoot(t *testing.T) {
	withNode(t, true, func(n *node) {
		expired := reissue(n.root, issue("old root", nil, -day, day), -day, -time.Hour)
		n.write("tls-cert-file", issue("renewed", n.intermediate, 0, day), n.intermediate, expired)
		n.expect("renewed", "")
	})
}

// Peers need a path to one of the node's CAs, however long another path lasts.
func TestALongerPathDoesNotHideTheNodesCA(t *testing.T) {
	withNode(t, true, func(n *node) {
		const soon, late = 5 * day, 400 * day
		root := issue("root", nil, -day, late)
		intermediate := issue("intermediate", root, -day, late)
		otherRoot := issue("other root", nil, -day, late)
		expiringRoot := issue("expiring root", nil, -day, soon)
		for name, c := range map[string]struct{ ca, cross *issued }{
			"an older copy of the root":         {ca: reissue(root, root, -day, soon)},
			"an older copy of the intermediate": {ca: reissue(intermediate, root, -day, soon)},
			"the issuer of a cross-certificate": {expiringRoot, reissue(root, expiringRoot, -day, late)},
			"a cross-certificate":               {otherRoot, reissue(root, otherRoot, -day, soon)},
		} {
			presented := []*issued{issue(name, intermediate, -day, 90*day), intermediate, root}
			if c.cross != nil {
				presented = append(presented, c.cross)
			}
			n.write("tls-ca-cert-file", c.ca)
			n.write("tls-cert-file", presented...)
			n.expect(name, "")
			if left := time.Until(n.Health().Expiring.NotAfter); left > soon {
				n.t.Errorf("%s expires in %v, but the node reports %v", name, soon, left)
			}
		}
	})
}

func TestPeersMayHaveTheIntermediateAmongTheirCAs(t *testing.T) {
	withNode(t, true, func(n *node) {
		n.write("tls-ca-cert-file", n.intermediate)
		n.write("tls-cert-file", issue("with its root", n.intermediate, 0, day), n.root)
		n.expect("with its root", "")
	})
}

func TestTheCAOfThePeersExpires(t *testing.T) {
	withNode(t, true, func(n *node) {
		n.write("tls-ca-cert-file", reissue(n.root, n.root, -day, day))
		n.expect("first", "")
		time.Sleep(2 * day)
		n.expect("first", `"CN=root" in the chain of tls-cert-file expired`)
	})
}
