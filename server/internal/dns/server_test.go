package dns

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"

	"coordd/commands/state/queries"
	"coordd/resp"
	"coordd/server/internal/hostport"
)

func poolOf(members ...string) resp.Reply {
	var elems []resp.Reply
	for _, m := range members {
		elems = append(elems, resp.Bulk(m), resp.Double(1))
	}
	return resp.Array(elems...)
}

func start(t testing.TB, changes ...func(*Config)) *Server {
	var large []string
	for i := range queries.MaxMembers {
		large = append(large, fmt.Sprintf("10.0.%d.%d:80", i/256, i%256))
	}
	pools := map[string]resp.Reply{
		"svc:web":    poolOf("10.0.0.1:80", "http://10.0.0.1/", "10.0.0.1:81", "10.0.0.2", "[fd00::1]:80", "Db.example:82", "no/address"),
		"svc:api.eu": poolOf("10.0.0.3:80"), "svc:bare": poolOf("10.0.0.4"), "svc:named": poolOf("a.example:80"), "svc:junk": poolOf("a b"),
		"svc:medium": poolOf(large[:50]...), "svc:large": poolOf(large...),
	}
	pools["svc:alias"], pools["svc:chain"], pools["svc:loop"] = poolOf("bare.coordd:81"), poolOf("none.coordd", "gone.example", "alias.coordd"), poolOf("loop.coordd")
	pools["svc:unknown"], pools["svc:old"], pools["svc:via-old"], pools["svc:twenty"] = poolOf("gone.example:80"), poolOf("10.0.0.5"), poolOf("old.coordd"), poolOf(large[4000:4020]...)
	cfg := Config{
		Addr: "127.0.0.1:0", Prefix: "svc:", Log: slog.New(slog.DiscardHandler), Self: hostport.Address{IP: netip.MustParseAddr("10.0.0.53")},
		Read: func(_ context.Context, key string) (resp.Reply, bool, error) {
			if key == "svc:broken" {
				return resp.Reply{}, false, errors.New("no leader")
			}
			return pools[key], strings.HasPrefix(key, "svc:old"), nil
		},
		LookupHost: func(_ context.Context, _, host string) ([]netip.Addr, error) {
			if host != "a.example" {
				return nil, errors.New("no such host")
			}
			return []netip.Addr{netip.MustParseAddr("::ffff:10.0.0.9")}, nil
		},
	}
	for _, change := range changes {
		change(&cfg)
	}
	s, err := Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func dial(t *testing.T, s *Server, network string) *dns.Conn {
	c, err := net.Dial(network, s.tcp.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return &dns.Conn{Conn: c, UDPSize: dns.MaxMsgSize}
}

func ask(t *testing.T, c *dns.Conn, m *dns.Msg) (reply *dns.Msg, size int) {
	t.Helper()
	reply, packet := new(dns.Msg), []byte(nil)
	err := c.WriteMsg(m)
	if err == nil {
		packet, err = c.ReadMsgHeader(nil)
	}
	if err := errors.Join(err, reply.Unpack(packet)); err != nil || reply.Id != m.Id {
		t.Fatalf("%v: reply %d to query %d, %v", m.Question, reply.Id, m.Id, err)
	}
	return reply, len(packet)
}

func question(text string) *dns.Msg {
	name, kind, _ := strings.Cut(text, " ")
	return new(dns.Msg).SetQuestion(name, dns.StringToType[kind])
}

func TestAnswers(t *testing.T) {
	const v6, api = "fd00-0000-0000-0000-0000-0000-0000-0001-80.ip.coordd.", "0 256 80 10-0-0-3-80.ip.coordd.; +10.0.0.3"
	s := start(t)
	for query, want := range map[string]string{
		"wEb.CoOrDd. A": "10.0.0.1; 10.0.0.2", "web.coordd. AAAA": "fd00::1", "web.coordd. TXT": "",
		"web.coordd. SRV": "0 256 80 " + v6 + "; 0 256 81 10-0-0-1-81.ip.coordd.; 0 256 82 db.example.; 0 512 80 10-0-0-1-80.ip.coordd.; +10.0.0.1; +10.0.0.1; +fd00::1",

		"api.eu.coordd. SRV": api, "_API.eu._TCP.coordd. SRV": api, "_http._udp.api.eu.coordd. SRV": api,
		"api.eu.coordd. AAAA": "", "_api.eu._tcp.coordd. A": "", "_tcp.coordd. A": "", "_TCP.web.coordd. A": "", "ip.coordd. A": "",
		"bare.coordd. SRV": "", "_bare._tcp.coordd. SRV": "NXDOMAIN",
		"named.coordd. A": "10.0.0.9", "named.coordd. AAAA": "", "named.coordd. CNAME": "", "named.coordd. SRV": "0 256 80 a.example.",
		"alias.coordd. A": "10.0.0.4", "chain.coordd. A": "10.0.0.4", "loop.coordd. A": "SERVFAIL", "unknown.coordd. A": "SERVFAIL",
		"10-0-0-1-80.IP.coordd. A": "10.0.0.1", "10-0-0-1-80.ip.coordd. AAAA": "", v6 + " AAAA": "fd00::1", "10.0.0.1-80.ip.coordd. A": "NXDOMAIN",
		"none.coordd. A": "NXDOMAIN", "junk.coordd. A": "NXDOMAIN", "broken.coordd. A": "SERVFAIL",
		"coordd. NS": "coordd.; +10.0.0.53", "coordd. SOA": "coordd. hostmaster.coordd. 1 3600 600 86400 1", "coordd. A": "10.0.0.53",
		"coordd. AXFR": "REFUSED", "example.com. A": "REFUSED", `web\.coordd. A`: "REFUSED", ". NS": "REFUSED",
	} {
		for _, network := range []string{"udp", "tcp"} {
			m := question(query)
			reply, _ := ask(t, dial(t, s, network), m)
			var got []string
			if reply.Rcode != dns.RcodeSuccess {
				got = append(got, dns.RcodeToString[reply.Rcode])
			}
			for i, section := range [][]dns.RR{reply.Answer, reply.Extra} {
				from := len(got)
				for _, rr := range section {
					got = append(got, "+"[:i]+strings.TrimPrefix(rr.String(), rr.Header().String()))
				}
				slices.Sort(got[from:])
			}
			authoritative := want != "REFUSED" && want != "SERVFAIL"
			if strings.Join(got, "; ") != want || reply.Authoritative != authoritative || reply.RecursionAvailable || reply.Question[0] != m.Question[0] ||
				(len(reply.Ns) == 1) != (want == "" || want == "NXDOMAIN") {
				t.Errorf("%s over %s: want %q, got\n%v", query, network, want, reply)
			}
		}
	}
}

func TestLargeAnswers(t *testing.T) {
	s := start(t)
	for _, c := range []struct {
		network, query string
		edns           uint16
		least, most    int // bytes
		truncated      bool
	}{
		{"udp", "medium.coordd. A", 0, 490, 512, true},
		{"udp", "medium.coordd. A", 1, 490, 512, true},
		{"udp", "medium.coordd. A", 1232, 800, 1232, false},
		{"udp", "medium.coordd. SRV", 1232, 1190, 1232, true},
		{"udp", "medium.coordd. SRV", 4096, 2500, 4096, false},
		{"udp", "twenty.coordd. SRV", 1232, 1190, 1232, false},
		{"udp", "large.coordd. SRV", 65535, 4050, 4096, true},
		{"tcp", "large.coordd. A", 512, 65500, 65535, false},
		{"tcp", "large.coordd. SRV", 0, 65480, 65535, false},
	} {
		m := question(c.query)
		if c.edns > 0 {
			m.SetEdns0(c.edns, false)
		}
		if reply, size := ask(t, dial(t, s, c.network), m); size < c.least || size > c.most || reply.Truncated != c.truncated || (reply.IsEdns0() != nil) != (c.edns > 0) {
			t.Errorf("%+v: %d bytes, truncated: %v", c, size, reply.Truncated)
		}
	}
}

func TestInvalidQueries(t *testing.T) {
	c := dial(t, start(t), "udp")
	for i, test := range []struct {
		change func(*dns.Msg)
		want   int
	}{
		{func(m *dns.Msg) { m.Opcode = dns.OpcodeUpdate }, dns.RcodeNotImplemented},
		{func(m *dns.Msg) { m.Question = nil }, dns.RcodeFormatError},
		{func(m *dns.Msg) { m.Question = append(m.Question, m.Question...) }, dns.RcodeFormatError},
		{func(m *dns.Msg) { m.Question[0].Qclass = dns.ClassCHAOS }, dns.RcodeRefused},
		{func(m *dns.Msg) { m.SetEdns0(1232, false).IsEdns0().SetVersion(1) }, dns.RcodeBadVers},
		{func(m *dns.Msg) { m.SetEdns0(1232, false).SetEdns0(1232, false) }, dns.RcodeFormatError},
		{func(m *dns.Msg) { m.SetEdns0(1232, false).IsEdns0().Hdr.Name = zone }, dns.RcodeFormatError},
		{func(m *dns.Msg) { m.SetEdns0(1232, false); m.Ns, m.Extra = m.Extra, nil }, dns.RcodeFormatError},
	} {
		m := question("web.coordd. A")
		test.change(m)
		if reply, _ := ask(t, c, m); reply.Rcode != test.want {
			t.Errorf("case %d: code %d, want %d", i, reply.Rcode, test.want)
		}
	}
	packet, _ := question("web.coordd. A").Pack()
	for n := range len(packet) {
		if q := parseQuery(packet[:n], false); (q == nil) != (n < headerBytes) || q != nil && q.reply.Rcode != dns.RcodeFormatError {
			t.Errorf("the first %d bytes of a query: %+v", n, q)
		}
	}
	if packet[2] |= 0x80; parseQuery(packet, false) != nil {
		t.Error("a reply gets a reply")
	}
}

func TestOptionsAreIgnored(t *testing.T) {
	for code := range uint16(30) {
		for length := range 24 {
			m := question("web.coordd. A").SetEdns0(1232, false)
			m.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_LOCAL{Code: code, Data: []byte(strings.Repeat("\xff", length))}}
			packet, _ := m.Pack()
			for _, want := range []int{dns.RcodeSuccess, dns.RcodeFormatError} {
				if q := parseQuery(packet, false); q.reply.Rcode != want || !q.edns {
					t.Fatalf("option %d of %d bytes: %+v, want code %d with OPT", code, length, q, want)
				}
				packet[len(packet)-length-1]++ // now longer than its record
			}
		}
	}
}

func FuzzQuery(f *testing.F) {
	s := start(f)
	for _, text := range []string{"web.coordd. A", "_medium._tcp.coordd. SRV", "10-0-0-1-80.ip.coordd. ANY"} {
		packet, _ := question(text).SetEdns0(512, true).Pack()
		f.Add(packet)
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		replies := make(chan []byte, 1)
		s.handle(packet, false, func(reply []byte) { replies <- reply })
		q, reply := parseQuery(packet, false), <-replies
		if q != nil && (len(reply) > q.size || new(dns.Msg).Unpack(reply) != nil) {
			t.Errorf("invalid reply %x", reply)
		}
	})
}

func TestBurstOfConnections(t *testing.T) {
	s := start(t)
	var burst []*dns.Conn
	for range 3 * MaxConns {
		c := dial(t, s, "tcp")
		if err := c.WriteMsg(question("old.coordd. A")); err != nil { // its answer is delayed
			t.Fatal(err)
		}
		burst = append(burst, c)
	}
	for i, c := range burst {
		if _, err := c.ReadMsg(); err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
	}
}

func TestSilentConnectionsMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cs := conns{safeUntil: map[net.Conn]time.Time{}}
		admit := func() (net.Conn, bool) {
			time.Sleep(time.Millisecond)
			ours, theirs := net.Pipe()
			return theirs, cs.admit(ours)
		}
		oldest, _ := admit()
		admitted := 0
		for ok := true; ok && admitted <= MaxConns; admitted++ {
			_, ok = admit()
		}
		time.Sleep(transferGrace)
		if _, ok := admit(); !ok || admitted != MaxConns {
			t.Fatalf("admitted %d, and later another: %v", admitted, ok)
		}
		if _, err := oldest.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the oldest connection: %v, want it closed", err)
		}
	})
}

func TestStaleAnswersComeLate(t *testing.T) {
	c := dial(t, start(t), "udp")
	for query, answers := range map[string]int{"old.coordd. A": 1, "via-old.coordd. A": 1, "old-none.coordd. SRV": 0} {
		began := time.Now()
		if reply, _ := ask(t, c, question(query)); time.Since(began) < staleDelay || len(reply.Answer) != answers || !reply.Authoritative {
			t.Errorf("after %v: %v", time.Since(began), reply)
		}
	}
}

func TestLimitedAnswersAreCompleteAndCopyDO(t *testing.T) {
	c := dial(t, start(t, func(cfg *Config) { cfg.MaxAddresses, cfg.MaxServices = 1, 3 }), "udp")
	for kind, want := range map[string]int{"A": 1, "SRV": 3} {
		do := want == 1
		if reply, _ := ask(t, c, question("large.coordd. "+kind).SetEdns0(512, do)); len(reply.Answer) != want || reply.Truncated || reply.IsEdns0().Do() != do {
			t.Error(reply)
		}
	}
}

func TestLookupsAreFreshAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := make(chan *records)
		l := lookups{read: func(string) *records { return <-results }, running: new(sync.WaitGroup), waiting: map[string][]func(*records){}}
		var first, later *records
		l.add("a", func(r *records) { first = r })
		synctest.Wait()
		added := 0
		for l.add("a", func(r *records) { later = r }) {
			added++
		}
		old, fresh := newRecords(nil), newRecords(nil)
		results <- old
		results <- fresh
		if synctest.Wait(); first != old || later != fresh || added != maxWaitingForKey {
			t.Errorf("%d queries waited; their read began after them: %v", added, later == fresh)
		}
		for added = 0; l.add(fmt.Sprint(added), func(*records) {}); added++ {
		}
		close(results)
		if l.running.Wait(); added != maxWaiting || l.total != 0 || len(l.waiting) != 0 {
			t.Errorf("%d queries waited; %d and %d keys are left", added, l.total, len(l.waiting))
		}
	})
}

func weighted(weights ...float64) []member {
	var elems []resp.Reply
	for _, w := range weights {
		elems = append(elems, resp.Bulk("a"), resp.Double(w))
	}
	return parsePool(resp.Array(elems...))
}

func TestScaleWeights(t *testing.T) {
	for _, c := range [][2][]float64{
		{{1, 2, 255}, {256, 512, 65280}},
		{{0.1, 0.2, 0.3}, {85 * 256, 170 * 256, 65280}},
		{{1000, 4, 1}, {65280, 256, 65}},
		{{math.Inf(1), 1e300, 5e-324}, {65280, 3, 1}},
	} {
		pool := weighted(c[0]...)
		scaleWeights(pool)
		if !slices.EqualFunc(pool, c[1], func(m member, want float64) bool { return m.weight == want }) {
			t.Errorf("%v: got %v, want %v", c[0], pool, c[1])
		}
	}
}

func TestDrawFollowsWeights(t *testing.T) {
	pool, first := weighted(0.1, 0.3, 0.6), map[float64]float64{}
	const draws = 20_000 // the tolerance is over 8 standard deviations
	for range draws {
		first[draw(pool, 2)[0].weight]++
	}
	for _, m := range pool {
		if share := first[m.weight] / draws; math.Abs(share-m.weight) > 0.03 {
			t.Errorf("weight %v came first in %.3f of the draws", m.weight, share)
		}
	}
}
