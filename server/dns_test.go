package server_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/ring"
	"coordd/server"
	"coordd/server/servertest"
)

// lookUp returns the response code and the sorted data of the answers.
func lookUp(srv *server.Server, name string, kind uint16) string {
	reply, _, err := (&dns.Client{Timeout: time.Minute}).Exchange(new(dns.Msg).SetQuestion(name, kind), srv.DNSAddr())
	if err != nil {
		return err.Error()
	}
	var data []string
	for _, rr := range reply.Answer {
		data = append(data, " "+strings.TrimPrefix(rr.String(), rr.Header().String()))
	}
	slices.Sort(data)
	return dns.RcodeToString[reply.Rcode] + strings.Join(data, "")
}

func expectAddresses(t *testing.T, srv *server.Server, name, want string) {
	t.Helper()
	if got := lookUp(srv, name, dns.TypeA); got != want {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestDNSShowsEligibleMembers(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	srv := start(t, server.Config{DNSAddr: anyPort, HTTPAddr: anyPort, Settings: map[string]string{"dns-prefix": "p[:"}})
	db := dial(t, srv)
	for _, line := range []string{
		"ZADD p[:web 1 10.0.0.1 inf 10.0.0.2 0 10.0.0.3 -1 10.0.0.4 1 10.0.0.5 1 10.0.0.6", "PICKMARK p[:web 10.0.0.5 DOWN",
		"SADD p[:set 10.0.0.1 10.0.0.2", "PICKMARK p[:set 10.0.0.2 DOWN", "SET p[:text 10.0.0.1", "SADD svc:other 10.0.0.1",
		"SADD p[:moved 10.0.0.1", "MOVE p[:moved 1", "SADD p[:Upper 10.0.0.1", "EXPIREMEMBER p[:web 10.0.0.6 1 ms",
	} {
		must(t, runLine(db, line).Err())
	}
	testwait.Until(t, "the member to expire", func() bool { return lookUp(srv, "web.coordd.", dns.TypeA) == "NOERROR 10.0.0.1 10.0.0.2" })
	for _, name := range []string{"set", "SET", "upper", "Upper", "uPPER"} {
		expectAddresses(t, srv, name+".coordd.", "NOERROR 10.0.0.1")
	}
	for _, name := range []string{"text", "other", "moved"} {
		expectAddresses(t, srv, name+".coordd.", "NXDOMAIN")
	}
	awaitPage(t, srv, "/metrics", `coordd_dns_replies_total{code="NXDOMAIN"} 3`)
	awaitPage(t, srv, "/api/targets", `"__meta_coordd_service":"set"`)

	huge := []any{"ZADD", "p[:huge", 1, "10.0.0.1"} // lighter than the members that a read examines
	for i := range 4096 {
		huge = append(huge, 2, fmt.Sprint("junk/", i))
	}
	must(t, db.Do(t.Context(), huge...).Err())
	expectAddresses(t, srv, "huge.coordd.", "NXDOMAIN")
	if err := runLine(db, "coordd.eligible p[:web").Err(); err == nil {
		t.Error("a client ran the internal read")
	}

	must(t, srv.Close())
	udp, err := net.ListenPacket("udp", srv.DNSAddr())
	must(t, err)
	defer udp.Close()
	if _, err := server.Start(t.Context(), server.Config{Dir: t.TempDir(), Addr: anyPort, DNSAddr: srv.DNSAddr()}); !strings.Contains(fmt.Sprint(err), "DNS port") {
		t.Errorf("with the UDP port taken: %v", err)
	}
}

// Not parallel: it writes and looks up without a pause, which starves other tests' nodes under the race detector.
func TestDNSIsFreshOnEveryNodeDuringAReshard(t *testing.T) {
	c := startPlaced(t, 3, [][]int{{0}, {1}}, servertest.WithSetting("dns-addr", anyPort))
	db, resharded, done := c.client(0), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for i, left := 0, 24; left > 0 && !t.Failed(); i++ {
			pool, ip := fmt.Sprint("p", i%24), fmt.Sprint("10.0.", i/256%256, ".", i%256)
			if err := db.Eval(t.Context(), "redis.call('DEL', KEYS[1]) return redis.call('SADD', KEYS[1], ARGV[1])", []string{"svc:" + pool}, ip).Err(); err != nil {
				t.Error(err)
			}
			for _, n := range c.Nodes {
				expectAddresses(t, n.Server(), pool+".coordd.", "NOERROR "+ip)
			}
			select {
			case <-resharded:
				left--
			default:
			}
		}
	}()
	defer func() { close(resharded); <-done }()
	c.reshard(6)
	for i := range 24 {
		must(t, db.SAdd(t.Context(), fmt.Sprint("svc:Api", i), "10.0.0.1").Err())
	}
	for i := range 24 {
		expectAddresses(t, c.Nodes[2].Server(), fmt.Sprint("api", i, ".coordd."), "NOERROR 10.0.0.1")
	}
}

// Not parallel: it writes and scans 80,000 keys, which starves other tests' nodes under the race detector.
func TestDNSFindsPoolsWithCapitalsInAnyGroup(t *testing.T) {
	c := startPlaced(t, 3, [][]int{{0}, {1}}, servertest.WithSetting("dns-addr", anyPort))
	db, srv := c.client(0), c.Nodes[0].Server()
	for i := range 10 { // more keys than one read scans
		must(t, db.Eval(t.Context(), "for i = 1, 8000 do redis.call('SET', ARGV[1] .. i, '') end return 0", []string{"{a}"}, fmt.Sprint("{a}", i, ":")).Err())
	}
	var inFirstGroup []string
	for i := range 16 {
		key, name := fmt.Sprint("svc:Api", i), fmt.Sprint("api", i, ".coordd.")
		expectAddresses(t, srv, name, "NXDOMAIN")
		must(t, db.SAdd(t.Context(), key, "10.0.0.1").Err())
		expectAddresses(t, srv, name, "NOERROR 10.0.0.1")
		if r := ring.New(2); r.Owner(ring.SlotOf(key)) == 1 && r.Owner(ring.SlotOf(strings.ToLower(key))) == 1 {
			inFirstGroup = append(inFirstGroup, key)
		}
	}

	c.Nodes[1].Kill() // and with it the second group
	key := inFirstGroup[0]
	name := strings.TrimPrefix(key, "svc:") + ".coordd."
	expectAddresses(t, srv, name, "NOERROR 10.0.0.1")
	must(t, db.Del(t.Context(), key).Err())
	expectAddresses(t, srv, name, "SERVFAIL")
}

func TestDiscoveryWithoutQuorum(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	set := servertest.WithSetting
	c := servertest.StartCluster(t, 2, set("dns-addr", anyPort), set("http-addr", anyPort), set("request-timeout", "2s"))
	srv := c.Nodes[0].Server()
	must(t, runLine(dial(t, srv), "SADD svc:web 10.0.0.1").Err())
	expectAddresses(t, srv, "web.coordd.", "NOERROR 10.0.0.1")
	c.Nodes[1].Kill()
	expectAddresses(t, srv, "web.coordd.", "NOERROR 10.0.0.1")
	expectAddresses(t, srv, "none.coordd.", "NXDOMAIN")
	awaitPage(t, srv, "/metrics", "coordd_dns_stale_reads_total 3") // one looks for other spellings
	httpCall{url: "http://" + srv.HTTPAddr() + "/api/targets"}.expect(t, "503")

	c.Nodes[0].Kill()
	again, err := server.Start(t.Context(), server.Config{Dir: c.Nodes[0].Dir(), Addr: srv.Addr(), PeerAddr: srv.PeerAddr(), DNSAddr: anyPort,
		HTTPAddr: anyPort, Settings: map[string]string{"reads": "stale", "request-timeout": "100ms"}})
	must(t, err)
	defer again.Close()
	expectAddresses(t, again, "web.coordd.", "SERVFAIL")
	httpCall{url: "http://" + again.HTTPAddr() + "/api/targets"}.expect(t, "503")
	for _, mode := range []string{"READWRITE", "READONLY"} {
		db := connect(t, redis.Options{Addr: again.Addr(), PoolSize: 1})
		must(t, runLine(db, mode).Err())
		for _, read := range []string{"SMEMBERS svc:web", "PICKINFO svc:web", "POOLSCAN 0", "SCAN 0", "CHANGES KEY svc:web FROM 0", "EVAL_RO return(redis.call('SCARD','svc:web')) 0"} {
			expect(t, runLine(db, read), "CLUSTERDOWN")
		}
	}
}

func TestStaleAnswersEnd(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := servertest.StartCluster(t, 2, servertest.Ephemeral(), servertest.WithSetting("dns-addr", anyPort), servertest.WithSetting("dns-max-stale", "1s"))
	c.Partition(c.Nodes[0])
	for _, n := range c.Nodes {
		testwait.Until(t, "SERVFAIL without a leader", func() bool {
			return (<-n.Server().Watch(t.Context())).Leader == "" && lookUp(n.Server(), "web.coordd.", dns.TypeA) == "SERVFAIL"
		})
	}
}

func TestPoolsThatAnotherNodeServesAreNotEvicted(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := servertest.StartCluster(t, 1, servertest.Ephemeral(), servertest.WithSetting("maxmemory-policy", "allkeys-lru"))
	serving, db := c.AddNode(servertest.WithSetting("dns-addr", anyPort)), dial(t, c.Nodes[0].Server())
	testwait.Until(t, "the nodes to exchange their status", func() bool {
		play(t, "CONFIG SET maxmemory 0 -> OK\nFLUSHALL -> OK\nSADD svc:a 10.0.0.1 -> 1\nZADD svc:b 1 10.0.0.2 -> 1\nSADD c x -> 1\nSET svc:d x -> OK\nCONFIG SET maxmemory 1 -> OK", db)
		testwait.Until(t, "the eviction", func() bool { return db.Exists(t.Context(), "c", "svc:d").Val() == 0 })
		return db.DBSize(t.Context()).Val() == 2
	})
	expectAddresses(t, serving.Server(), "b.coordd.", "NOERROR 10.0.0.2")
}
