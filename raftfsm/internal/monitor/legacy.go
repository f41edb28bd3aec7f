package monitor

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"coordd/internal/varint"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

// Releases 0.1.0 and 0.2.0 have four requests in place of rpc.Status, and 0.1.0 only the first two:
//
//	Progress  a group                                        -> its applied index, as a varint
//	Agree     a group, and fsm.Hashes as six 64-bit numbers  -> a verdict byte
//	Survey    nothing                                        -> a Report of the groups that have a LogTime
//	Leads     nothing                                        -> Term and Servers by group, in JSON

type legacyHashes struct {
	Group  uint32
	Hashes fsm.Hashes
}

func (m *Monitor) handleLegacy(s *rpc.Server) {
	s.HandleInline(rpc.Progress, func(r rpc.Request, respond peer.Respond) {
		group := rpc.GroupOf(r.Body)
		p := m.Progress(group, m.cfg.Self)
		respond(binary.AppendUvarint(nil, p.Applied), p.Err)
	})
	s.HandleInline(rpc.Agree, func(r rpc.Request, respond peer.Respond) {
		var h legacyHashes
		_, err := binary.Decode(r.Body, binary.BigEndian, &h)
		report := m.serve(r, Request{Group: &h.Group, Hashes: map[uint32]fsm.Hashes{h.Group: h.Hashes}})
		respond([]byte{byte(report.Groups[h.Group].Verdict)}, err)
	})
	s.HandleInline(rpc.Survey, func(r rpc.Request, respond peer.Respond) {
		report := m.serve(r, Request{})
		maps.DeleteFunc(report.Groups, func(_ uint32, g Group) bool { return g.LogTime == 0 })
		respond(json.Marshal(report))
	})
	s.HandleInline(rpc.Leads, func(_ rpc.Request, respond peer.Respond) {
		respond(json.Marshal(m.report(Request{Led: true}).Groups))
	})
}

// askLegacy is Ask for an older node. The report has only what req is meant for.
func (m *Monitor) askLegacy(node cluster.Member, req Request, timeout time.Duration) (report Report, err error) {
	switch {
	case req.Group != nil:
		reply, err := m.cfg.Peers.Call(node, rpc.Progress, rpc.GroupBody(*req.Group), timeout)
		r := varint.Reader{Rest: reply}
		report.Groups = map[uint32]Group{*req.Group: {Applied: r.Uint()}}
		return report, cmp.Or(err, r.Err)
	case req.Led:
		reply, err := m.cfg.Peers.Call(node, rpc.Leads, nil, timeout)
		return report, cmp.Or(err, json.Unmarshal(reply, &report.Groups))
	}
	if report, err = m.call(node, rpc.Survey, nil, timeout); errors.Is(err, rpc.ErrUnsupported) {
		report = Report{Supported: entry.FeatureV1, Allowed: entry.FeatureV1, Groups: map[uint32]Group{}}
	} else if err != nil {
		return report, err
	}
	groups := slices.Collect(maps.Keys(req.Hashes))
	type verdict struct {
		group uint32
		reply []byte
	}
	verdicts := rpc.FanOut(groups, func(group uint32) verdict { // one by one they could outlast the survey
		body, _ := binary.Append(nil, binary.BigEndian, legacyHashes{group, req.Hashes[group]}) // the size is fixed
		reply, _ := m.cfg.Peers.Call(node, rpc.Agree, body, timeout)
		return verdict{group, reply}
	})
	for range groups {
		if v := <-verdicts; len(v.reply) == 1 && report.Groups != nil {
			g := report.Groups[v.group]
			g.Verdict = fsm.Verdict(v.reply[0])
			report.Groups[v.group] = g
		}
	}
	return report, nil
}
