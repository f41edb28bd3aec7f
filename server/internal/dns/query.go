package dns

import (
	"slices"

	"github.com/miekg/dns"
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
	do    bool // the DO bit, which a reply copies (RFC 3225)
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
	q.do = opt != nil && opt.Do()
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
	case !validOptions(&request):
		q.reply.Rcode = dns.RcodeFormatError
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
		m.SetEdns0(maxUDPBytes, q.do)
	}
	answers := len(m.Answer)
	m.Truncate(q.size)
	// Additional records are optional (RFC 2181, 9), and there is nothing larger than TCP.
	m.Truncated = len(m.Answer) < answers && !q.tcp
	return m.Pack()
}

func (q *query) fail() {
	m := &q.reply
	m.Rcode, m.Authoritative, m.Answer, m.Extra = dns.RcodeServerFailure, false, nil, nil
}

// validOptions reports whether a request has at most one OPT record, owned by the root and in the
// additional section (RFC 6891, 6.1).
func validOptions(m *dns.Msg) bool {
	return !slices.ContainsFunc(slices.Concat(m.Answer, m.Ns, m.Extra), func(rr dns.RR) bool {
		opt, ok := rr.(*dns.OPT)
		return ok && (opt != m.IsEdns0() || opt.Hdr.Name != ".")
	})
}

// Replies calls f with the number of replies so far for each response code that the server uses.
func (s *Server) Replies(f func(code string, n uint64)) {
	for code := dns.RcodeSuccess; code <= dns.RcodeRefused; code++ {
		f(dns.RcodeToString[code], s.replies[code].Load())
	}
	f("BADVERS", s.replies[dns.RcodeBadVers].Load())
}
