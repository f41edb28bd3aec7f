package dns

import (
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/miekg/dns"

	"coordd/server/internal/hostport"
)

const (
	zone     = "coordd."
	ipSuffix = ".ip." + zone // of the names that stand for IP addresses in SRV records
	ttl      = 1             // seconds, also of negative answers

	minRecordBytes = 16 // an A record with a compressed name
)

// poolName returns the pool that a name in the zone refers to. name is in lower case and lacks the
// zone. service is set for the forms _POOL._tcp and _SERVICE._tcp.POOL, which have only SRV records.
func poolName(name string) (pool string, service bool) {
	if rest, ok := strings.CutPrefix(name, "_"); ok {
		for _, protocol := range []string{"._tcp", "._udp"} {
			if pool, ok := strings.CutSuffix(rest, protocol); ok {
				return pool, true
			}
			if _, pool, ok := strings.Cut(rest, protocol+"."); ok {
				return pool, true
			}
		}
	}
	return name, false
}

// hasChildren reports whether a name is the parent of SRV names or targets. NXDOMAIN would tell
// resolvers that those do not exist either (RFC 8020).
func hasChildren(name string) bool {
	name = strings.ToLower(name)
	return name == ipSuffix[1:] || strings.HasPrefix(name, "_tcp.") || strings.HasPrefix(name, "_udp.")
}

// target returns the name of an address in SRV records. That of an IP address includes the
// port, because HAProxy misses servers if SRV records share a target.
func target(a hostport.Address) string {
	if a.Name != "" {
		return a.Name + "."
	}
	return strings.ReplaceAll(strings.ReplaceAll(a.IP.StringExpanded(), ".", "-"), ":", "-") + "-" + strconv.Itoa(int(a.Port)) + ipSuffix
}

// targetIP is the inverse of target for IP addresses.
func targetIP(name string) (a hostport.Address, ok bool) {
	label, ok := strings.CutSuffix(name, ipSuffix)
	if dash := strings.LastIndexByte(label, '-'); ok && dash > 0 {
		for _, separator := range []string{".", ":"} {
			if a, ok := hostport.Parse(net.JoinHostPort(strings.ReplaceAll(label[:dash], "-", separator), label[dash+1:])); ok && target(a) == name {
				return a, a.IP.IsValid()
			}
		}
	}
	return a, false
}

func header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: ttl}
}

func addressRecord(name string, ip netip.Addr) dns.RR {
	if ip.Is4() {
		return &dns.A{Hdr: header(name, dns.TypeA), A: ip.AsSlice()}
	}
	return &dns.AAAA{Hdr: header(name, dns.TypeAAAA), AAAA: ip.AsSlice()}
}

func soa() dns.RR {
	return &dns.SOA{Hdr: header(zone, dns.TypeSOA), Ns: zone, Mbox: "hostmaster." + zone, Serial: 1, Refresh: 3600, Retry: 600, Expire: 86400, Minttl: ttl}
}

// answerApex reports whether the query is for the zone's SOA or NS record. The name server has the
// zone's name, and the address self.
func answerApex(m *dns.Msg, self hostport.Address) bool {
	switch q := m.Question[0]; {
	case !strings.EqualFold(q.Name, zone):
	case q.Qtype == dns.TypeSOA, q.Qtype == dns.TypeANY:
		m.Answer = []dns.RR{soa()}
	case q.Qtype == dns.TypeNS:
		m.Answer = []dns.RR{&dns.NS{Hdr: header(q.Name, dns.TypeNS), Ns: zone}}
		if self.IP.IsValid() {
			m.Extra = []dns.RR{addressRecord(zone, self.IP)}
		}
	}
	return m.Answer != nil
}

// records answers queries from one read of a pool. It is not safe for concurrent use.
type records struct {
	pool   []member
	byType map[uint16][]member // see of
	stale  bool                // read without a leader
}

// of returns the members that have a record of a type. CNAME stands for host names.
func (r *records) of(kind uint16) []member {
	members, ok := r.byType[kind]
	if ok {
		return members
	}
	members = merge(r.pool, func(a hostport.Address) (hostport.Address, bool) {
		if kind == dns.TypeSRV {
			return a, a.Port != 0
		}
		a.Port = 0
		return a, kind == dns.TypeA && a.IP.Is4() || kind == dns.TypeAAAA && a.IP.Is6() || kind == dns.TypeCNAME && a.Name != ""
	})
	if kind == dns.TypeSRV {
		scaleWeights(members)
	}
	r.byType[kind] = members
	return members
}

func newRecords(pool []member) *records { return &records{pool: pool, byType: map[uint16][]member{}} }

// answer fills in a reply. It adds up to limit records, or returns the hosts whose addresses are wanted.
//
// A pool without eligible members is NXDOMAIN even if its key exists. HAProxy treats an empty
// answer like a server failure, and keeps sending traffic to the servers that it knows.
func (r *records) answer(m *dns.Msg, service bool, limit int) (hosts []string) {
	q := m.Question[0]
	switch {
	case len(r.pool) == 0, service && len(r.of(dns.TypeSRV)) == 0:
		if !hasChildren(q.Name) {
			m.Rcode = dns.RcodeNameError
		}
	case q.Qtype == dns.TypeSRV, q.Qtype == dns.TypeANY:
		addServices(m, draw(r.of(dns.TypeSRV), limit))
	case !service && (q.Qtype == dns.TypeA || q.Qtype == dns.TypeAAAA):
		var ips []netip.Addr
		ips, hosts = r.addresses(q.Qtype, limit)
		addAddresses(m, ips)
	}
	return hosts
}

// addresses draws IP addresses for A or AAAA or, if no member has any, host names.
func (r *records) addresses(kind uint16, limit int) (ips []netip.Addr, hosts []string) {
	for _, m := range draw(r.of(kind), limit) {
		ips = append(ips, m.IP)
	}
	if ips == nil && len(r.of(dns.TypeA))+len(r.of(dns.TypeAAAA)) == 0 {
		for _, m := range draw(r.of(dns.TypeCNAME), maxHostTries) {
			hosts = append(hosts, m.Name)
		}
	}
	return ips, hosts
}

func addAddresses(m *dns.Msg, ips []netip.Addr) {
	for _, ip := range ips {
		m.Answer = append(m.Answer, addressRecord(m.Question[0].Name, ip))
	}
}

func addServices(m *dns.Msg, members []*member) {
	services := make([]dns.SRV, len(members))
	m.Answer, m.Extra = make([]dns.RR, len(members)), make([]dns.RR, 0, len(members)+1) // and OPT
	for i, member := range members {
		if member.target == "" {
			if member.target = target(member.Address); member.IP.IsValid() {
				member.glue = addressRecord(member.target, member.IP)
			}
		}
		services[i] = dns.SRV{Hdr: header(m.Question[0].Name, dns.TypeSRV), Weight: uint16(member.weight), Port: member.Port, Target: member.target}
		if m.Answer[i] = &services[i]; member.glue != nil {
			m.Extra = append(m.Extra, member.glue)
		}
	}
}
