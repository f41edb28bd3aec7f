package dns

import (
	"encoding/binary"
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
	packet, optionsFit := withoutOptions(packet)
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
	case !optionsFit, !validOptions(&request):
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

// withoutOptions empties the OPT record, since this server implements no option and must ignore them all
// (RFC 6891, 6.1.2), whereas Unpack fails on some. fit reports whether their lengths add up.
func withoutOptions(packet []byte) (stripped []byte, fit bool) {
	if len(packet) < headerBytes {
		return packet, true
	}
	number := func(at int) int { return int(binary.BigEndian.Uint16(packet[at:])) }
	const questionBytes, recordBytes, optionBytes = 4, 10, 4 // after the name, and before the data
	questions, at := number(4), headerBytes
	for i := range questions + number(6) + number(8) + number(10) {
		_, end, err := dns.UnpackDomainName(packet, at)
		if at = end + questionBytes; err == nil && i < questions {
			continue
		}
		data := end + recordBytes
		if err != nil || data > len(packet) || data+number(data-2) > len(packet) {
			break
		}
		if at = data + number(data-2); number(end) == int(dns.TypeOPT) {
			next := data
			for next+optionBytes <= at {
				next += optionBytes + number(next+2)
			}
			return slices.Concat(packet[:data-2], []byte{0, 0}, packet[at:]), next == at
		}
	}
	return packet, true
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
