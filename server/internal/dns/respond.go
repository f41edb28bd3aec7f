package dns

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/miekg/dns"

	"coordd/commands/state/queries"
	"coordd/internal/wait"
	"coordd/server/internal/hostport"
)

// staleDelay is the least time that an answer without a leader takes. The node may be cut off from
// a healthy majority, whose answers must win with clients that race servers or prefer fast ones.
// Unbound treats servers within 400 ms as equal.
const staleDelay = 500 * time.Millisecond

// handle calls send once, possibly after it has returned. The reply is nil if there is none.
func (s *Server) handle(packet []byte, tcp bool, send func(reply []byte)) {
	q, began := parseQuery(packet, tcp), time.Now()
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
	if m.Rcode != dns.RcodeSuccess || answerApex(m, s.cfg.Self) {
		finish()
		return
	}
	s.find(strings.ToLower(m.Question[0].Name), func(found *records, service bool) {
		if found == nil {
			q.fail()
		} else if hosts := found.answer(m, service, s.limit(q)); hosts != nil || found.stale {
			if s.slow.TryAcquire(1) {
				s.running.Go(func() {
					defer s.slow.Release(1)
					s.complete(q, hosts, found.stale, began)
					finish()
				})
				return
			}
			q.fail()
		}
		finish()
	})
}

// find passes the records of a lower-case name in the zone to done, or nil if they are unknown.
func (s *Server) find(name string, done func(found *records, service bool)) {
	a, fixed := targetIP(name)
	if name == zone {
		a, fixed = s.cfg.Self, true
	}
	if fixed {
		done(newRecords([]member{{Address: hostport.Address{IP: a.IP, Name: a.Name}, weight: 1}}), false)
		return
	}
	pool, service := poolName(strings.TrimSuffix(name, "."+zone))
	counted := func(found *records) {
		s.usage.add(pool, found != nil && len(found.pool) > 0)
		done(found, service)
	}
	if !s.lookups.add(s.cfg.Prefix+pool, counted) {
		done(nil, service)
	}
}

// limit returns how many records to draw: at most one more than could fit.
func (s *Server) limit(q *query) int {
	most := s.cfg.MaxServices
	if kind := q.reply.Question[0].Qtype; kind == dns.TypeA || kind == dns.TypeAAAA {
		most = s.cfg.MaxAddresses
	}
	return min(cmp.Or(most, queries.MaxMembers), q.size/minRecordBytes+1)
}

// complete does the parts of an answer that wait.
func (s *Server) complete(q *query, hosts []string, stale bool, began time.Time) {
	ctx, cancel := context.WithTimeout(s.ctx, readTimeout)
	defer cancel()
	question := q.reply.Question[0]
	lookup := hostLookup{server: s, kind: question.Qtype, stale: stale}
	ips, err := lookup.first(ctx, hosts)
	if err != nil {
		if minute := began.Unix() / 60; s.warned.Swap(minute) != minute {
			s.cfg.Log.Warn("cannot resolve the host names of a pool for DNS", "name", question.Name, "error", err)
		}
		q.fail()
		return
	}
	addAddresses(&q.reply, ips[:min(len(ips), s.limit(q))])
	if lookup.stale {
		wait.Sleep(ctx, staleDelay-time.Since(began))
	}
}
