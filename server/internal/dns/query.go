package dns

import (
	"strings"

	"github.com/miekg/dns"

	"coordd/server/internal/hostport"
)

const (
	headerBytes = 12
	maxUDPBytes = 4096 // of a reply, and of a query over either protocol
)

// query is a request that gets a reply.
type query struct {
	reply dns.Msg
	size  int // the most that the client accepts
	edns  bool
	tcp   bool
}

// parseQuery returns nil for a packet that gets no reply. The reply has an Rcode if the query is invalid.
func parseQuery(packet []byte, tcp bool) *query {
	var request dns.Msg
	err := request.Unpack(packet)
	if len(packet) < headerBytes || request.Response { // replying to replies could loop
		return nil
	}
	q := &query{size: dns.MinMsgSize, tcp: tcp}
	q.reply.SetReply(&request)
	opt := request.IsEdns0()
	if q.edns = opt != nil; tcp {
		q.size = dns.MaxMsgSize
	} else if q.edns {
		q.size = min(max(int(opt.UDPSize()), dns.MinMsgSize), maxUDPBytes)
	}
	switch {
	case request.Opcode != dns.OpcodeQuery:
		q.reply.Rcode = dns.RcodeNotImplemented
	case err != nil, len(request.Question) != 1, request.Question[0].Qclass == 0: // Unpack accepts a question that is cut short
		q.reply.Rcode, q.reply.Question = dns.RcodeFormatError, nil
	case q.edns && opt.Version() != 0:
		q.reply.Rcode = dns.RcodeBadVers
	case !isServed(request.Question[0]):
		q.reply.Rcode = dns.RcodeRefused
	default:
		q.reply.Authoritative = true
	}
	return q
}

func isServed(q dns.Question) bool {
	return dns.IsSubDomain(zone, q.Name) && (q.Qclass == dns.ClassINET || q.Qclass == dns.ClassANY) && q.Qtype != dns.TypeAXFR && q.Qtype != dns.TypeIXFR
}

// pack returns the reply, cut to the size that the client accepts.
func (q *query) pack() ([]byte, error) {
	m := &q.reply
	if m.Authoritative && len(m.Answer) == 0 {
		m.Ns = []dns.RR{soa()}
	}
	if q.edns {
		m.SetEdns0(maxUDPBytes, false)
	}
	m.Truncate(q.size)
	m.Truncated = m.Truncated && !q.tcp // there is nothing larger to fall back to
	return m.Pack()
}

// handle calls send once, possibly after it has returned. The reply is nil if there is none.
func (s *Server) handle(packet []byte, tcp bool, send func(reply []byte)) {
	q := parseQuery(packet, tcp)
	if q == nil {
		s.Dropped.Add(1)
		send(nil)
		return
	}
	m := &q.reply
	finish := func() {
		s.replies[m.Rcode].Add(1)
		reply, _ := q.pack() // nil on failure, but all names in it are valid
		send(reply)
	}
	if m.Rcode != dns.RcodeSuccess {
		finish()
		return
	}
	name := strings.ToLower(m.Question[0].Name)
	if name == zone {
		answerApex(m)
	} else if a, ok := targetIP(name); ok {
		newRecords([]member{{Address: hostport.Address{IP: a.IP}, weight: 1}}).answer(m, false, q.size)
	} else {
		pool, service := poolName(strings.TrimSuffix(name, "."+zone))
		if s.lookups.add(s.cfg.Prefix+pool, func(found *records) {
			if found == nil {
				m.Rcode, m.Authoritative = dns.RcodeServerFailure, false
			} else {
				found.answer(m, service, q.size)
			}
			finish()
		}) {
			return
		}
		m.Rcode, m.Authoritative = dns.RcodeServerFailure, false
	}
	finish()
}

// Replies calls f with the number of replies so far for each response code that the server uses.
func (s *Server) Replies(f func(code string, n uint64)) {
	for code := dns.RcodeSuccess; code <= dns.RcodeRefused; code++ {
		f(dns.RcodeToString[code], s.replies[code].Load())
	}
	f("BADVERS", s.replies[dns.RcodeBadVers].Load())
}
