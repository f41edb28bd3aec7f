package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/features"
	"coordd/internal/testing/simnet"
	"coordd/resp"
	"coordd/server/standalone"
)

func operations() []action {
	return append(operationsOnMembers(),
		action{"restart", 2, (*episode).restart},
		action{"reshard", 4, (*episode).reshard},
		action{"drain", 1, (*episode).drain},
		action{"failover", 1, (*episode).failover},
		action{"configure", 1, (*episode).configure},
		action{"backup", 1, (*episode).backUp},
		action{"raise-version", 20, (*episode).raiseVersion},
	)
}

// operationsOnMembers change who votes, so an episode has at most one of them.
func operationsOnMembers() []action {
	return []action{
		{"join", 3, (*episode).join},
		{"remove", 2, (*episode).remove},
		{"replace", 2, (*episode).replace},
		{"leave", 4, (*episode).leave},
		{"leave-in-outage", 2, (*episode).leaveInOutage},
		{"new-addresses", 2, (*episode).changeAddresses},
		{"replicas", 1, (*episode).changeReplicas},
	}
}

func (e *episode) hasAny(actions []action) bool {
	return slices.ContainsFunc(actions, func(a action) bool { return slices.Contains(e.planned, a.name) })
}

func (e *episode) hasOperation() bool   { return e.hasAny(operations()) }
func (e *episode) changesMembers() bool { return e.hasAny(operationsOnMembers()) }

// claimSpare returns up to n machines without a node.
func (e *episode) claimSpare(n int) []*member {
	spare := e.filter(func(m *member) bool { return !m.used && !m.claimed })
	if spare = spare[:min(n, len(spare))]; e.changesMembers() || !e.claim(spare...) {
		return nil
	}
	return spare
}

// add starts new nodes at new addresses, and calls then when they serve. Some get their data over a thin link.
func (e *episode) add(nodes []*member, then func()) {
	for _, m := range nodes {
		m.Move()
	}
	e.sim.Logf("join: %v", nodes)
	if e.IntN(3) == 0 {
		heal := sync.OnceFunc(e.thinLinks(nodes))
		defer heal()
		defer time.AfterFunc(30*time.Second, heal).Stop()
	}
	if e.addNodes(nodes, e.comeAndGo()); !e.stopped.Load() {
		then()
	}
}

// thinLinks can stall every node, since one behind such a link may come to lead.
func (e *episode) thinLinks(nodes []*member) (heal func()) {
	e.sim.Logf("thin links: %v", nodes)
	setRate := func(rate int) {
		for _, m := range nodes {
			m.ChangeLink(func(l *simnet.Link) { l.Rate = rate })
		}
	}
	unmark := e.hurtAll()
	e.atEnd(e.load.Clock.CutLink())
	setRate(20_000)
	return func() {
		setRate(0)
		for _, m := range nodes {
			resetAll(e.sim.ClientConns(m.Machine)) // or their backlog would go on trickling
			for _, other := range e.all {
				resetAll(slices.Concat(e.sim.Net.Conns(m.Host(), other.Host()), e.sim.Net.Conns(other.Host(), m.Host())))
			}
		}
		unmark()
	}
}

func (e *episode) join() func() {
	nodes := e.claimSpare([]int{1, 1, 2, 3, 3}[e.IntN(5)])
	if nodes == nil {
		return nil
	}
	return func() { e.add(nodes, func() {}) }
}

// markLeaving announces a removal. It returns the node's ID.
func (e *episode) markLeaving(m *member) (id string) {
	e.locked(func() { m.leaving, id = true, m.id })
	return id
}

// forget repeats a removal until it is in the registry. The node may be gone by the time of the reply.
func (e *episode) forget(m *member, id string) {
	e.await(operationLimit, "the removal of "+m.Name, func() error {
		request := []string{"CLUSTER", "FORGET", id}
		if e.IntN(2) == 0 {
			request[1] = "REMOVE"
		}
		reply, err := e.anyMember().node.Try(request...)
		if e.isGone(m) {
			return nil
		}
		return fmt.Errorf("%v%s", err, reply.Str)
	})
}

func (e *episode) remove() func() {
	if e.changesMembers() || len(e.members()) < 2 {
		return nil
	}
	m := e.claimOne()
	if m == nil {
		return nil
	}
	return func() {
		e.sim.Logf("remove: %v", m)
		defer e.hurt(true, m)()
		e.forget(m, e.markLeaving(m))
	}
}

// replace loses a node with its disk, and puts a new one in its place in one of the documented ways.
func (e *episode) replace() func() {
	var replicas int
	if e.locked(func() { replicas = e.replicaCount }); len(e.members()) < 3 || replicas == 1 || replicas == 2 || len(e.planned) > 0 {
		return nil
	}
	spare, m := e.claimSpare(1), e.claimOne()
	if spare == nil || m == nil {
		return nil
	}
	return func() {
		id := e.markLeaving(m)
		defer e.hurt(true, m)()
		e.sim.Logf("lost for good: %v", m)
		clients := e.sim.ClientConns(m.Machine)
		m.PowerOff()
		time.AfterFunc(time.Second, func() { resetAll(clients) })
		switch {
		case e.selfRepair, e.comeAndGo() && e.IntN(2) == 0:
			e.retire(m)
			e.addNodes([]*member{m}, e.comeAndGo() || e.IntN(2) == 0)
		case e.removeDead:
			e.add(spare, func() {})
			e.await(operationLimit, "remove-dead-after", func() error {
				if !e.isGone(m) {
					return errors.New("the node is still a member")
				}
				return nil
			})
		default:
			e.forget(m, id)
			e.add(spare, func() {})
		}
	}
}

// leave is a step of a rolling deployment: a new node gets ready, and then an old one is stopped.
func (e *episode) leave() func() {
	if !e.leaveOnShutdown {
		return nil
	}
	spare := e.claimSpare(1)
	if spare == nil {
		return nil
	}
	m := e.claimOne()
	if m == nil {
		return nil
	}
	return func() {
		e.add(spare, func() { e.checkLeaves(m, false) })
	}
}

// leaveInOutage stops a node just before all others are away for a while, as when one deployment
// both shrinks and restarts a cluster.
func (e *episode) leaveInOutage() func() {
	nodes := e.shuffled()
	if !e.leaveOnShutdown || len(e.planned) > 0 || len(nodes) <= 3 || !e.claim(nodes...) {
		return nil
	}
	e.planned = []string{"leave-in-outage"} // tells takeAway that the voters change
	mayGiveUp := votesNowhere(nodes[0])
	return func() {
		var leaving sync.WaitGroup
		defer leaving.Wait()
		leaving.Go(func() { e.checkLeaves(nodes[0], mayGiveUp) })
		time.Sleep(e.between(0, 10*time.Millisecond))
		e.takeAway(nodes[1:], e.aroundTimeout())
	}
}

func votesNowhere(m *member) bool {
	report, err := m.node.Report()
	return err == nil && report.Node(report.ReportedBy).Role == "nonvoter"
}

// checkLeaves stops a node, which must exit, and only once it has left the cluster. No quorum needs a node
// without a vote, so in an outage that one may give up after the request timeout.
func (e *episode) checkLeaves(m *member, mayGiveUp bool) {
	e.sim.Logf("leave: %v", m)
	defer e.hurt(true, m)()
	e.markLeaving(m)
	logged, began := len(m.Log()), time.Now()
	err := m.Stop(operationLimit)
	switch {
	case m.Running():
		e.abort("leaver: %v", err)
	case strings.Contains(m.Log()[logged:], "without having left"):
		if !mayGiveUp || time.Since(began) < requestTimeout {
			e.fail("leaver: %v has exited while the cluster needs it, with the error %v", m, err)
		}
		e.start(m)
	}
}

func (e *episode) stop(m *member) {
	if e.leaveOnShutdown {
		m.Kill()
	} else if err := m.Stop(time.Minute); err != nil && !e.isGone(m) {
		e.abort("graceful stop of %v: %v", m, err)
	}
}

func (e *episode) restart() func() {
	return e.onOne(func(m *member) func() { return e.crash("stop", m, func() { e.stop(m) }) })
}

// changeAddresses restarts one node or all at new addresses, on their disks.
func (e *episode) changeAddresses() func() {
	nodes := e.shuffled()
	if e.IntN(2) == 0 {
		nodes = nodes[:min(1, len(nodes))]
	}
	if len(e.planned) > 0 || !e.claim(nodes...) {
		return nil
	}
	return func() {
		e.sim.Logf("new addresses: %v", nodes)
		defer e.hurt(true, nodes...)()
		for _, m := range nodes {
			e.stop(m)
		}
		for _, m := range nodes {
			m.Move()
		}
		for _, m := range nodes {
			e.start(m)
		}
	}
}

func (e *episode) changeReplicas() func() {
	if e.changesMembers() || e.replicas == 0 {
		return nil
	}
	return func() {
		var old int
		e.locked(func() { old = e.replicaCount })
		count := []int{1, 2, 3, 3, 5}[e.IntN(5)]
		e.sim.Logf("replicas: from %d to %d", old, count)
		e.tracker.SetReplicas(min(old, count))
		e.insist(nil, "CLUSTER", "REPLICATION-FACTOR", strconv.Itoa(count))
		e.locked(func() { e.replicaCount = count })
		e.atEnd(func() { e.tracker.SetReplicas(count) })
	}
}

func (e *episode) reshard() func() {
	if slices.Contains(e.planned, "replace") { // a new group may have few voters
		return nil
	}
	return func() {
		groups := strconv.Itoa(1 + e.IntN(6))
		e.sim.Logf("reshard: to %s groups", groups)
		if groups != "1" {
			e.load.Layout.SetSeveralGroups(true)
		}
		e.load.Layout.SetResharding(true)
		_, _ = e.anyMember().node.Reshard("START", groups) // faults may fail it
		if e.IntN(4) == 0 {
			time.Sleep(e.between(0, 2*time.Second))
			e.sim.Logf("reshard: cancel")
			_, _ = e.anyMember().node.Reshard("CANCEL")
		}
	}
}

func (e *episode) drain() func() {
	if e.changesMembers() {
		return nil
	}
	return func() {
		m := e.anyMember()
		var id string
		e.locked(func() { id = m.id })
		reply, err := e.anyMember().node.Try("CLUSTER", "DRAIN", id)
		e.sim.Logf("drain: %v: %s %v", m, reply.Str, err)
		time.Sleep(e.duration())
		e.untilGone(m, e.anyMember, "CLUSTER", "UNDRAIN", id)
	}
}

func (e *episode) failover() func() {
	return func() {
		reply, err := e.anyMember().node.Try("SENTINEL", "FAILOVER", "mymaster")
		e.sim.Logf("failover: %s %v", reply.Str, err)
	}
}

// configure changes a user and settings, to values that no client notices.
func (e *episode) configure() func() {
	requests := [][]string{{"ACL", "SETUSER", "spare", "on", fmt.Sprint(">", e.Uint64())}, {"CONFIG", "SET", "notify-keyspace-events", "KEA"}}
	for _, name := range []string{"request-max-steps", "script-max-steps", "changes-retention", "once-retention", "fence-max-released", "stream-node-max-bytes"} {
		requests = append(requests, []string{"CONFIG", "SET", name, strconv.Itoa(900_000_000 + e.IntN(1000))})
	}
	return func() {
		e.sim.Logf("configure")
		for _, i := range e.Perm(len(requests)) {
			time.Sleep(e.between(0, 2*time.Second))
			e.insist(nil, requests[i]...)
		}
	}
}

// configureNode changes a setting of one node.
func (e *episode) configureNode(m *member, name, value string) {
	e.untilGone(m, func() *member { return m }, "CONFIG", "SET", name, value)
}

// untilGone repeats a command that concerns m until it succeeds, or m has been removed.
func (e *episode) untilGone(m *member, at func() *member, args ...string) {
	e.await(operationLimit, fmt.Sprint(args, " for ", m), func() error {
		if reply, err := at().node.Try(args...); (err != nil || reply.IsError()) && !e.isGone(m) {
			return fmt.Errorf("%v%s", err, reply.Str)
		}
		return nil
	})
}

// raiseVersion lets go of a feature version that was held back.
func (e *episode) raiseVersion() func() {
	if e.hasVersion(features.Latest) || len(e.planned) > 0 {
		return nil
	}
	return func() {
		e.sim.Logf("raising the feature version")
		e.locked(func() { e.featureVersion = features.Latest })
		for _, m := range e.filter(func(m *member) bool { return m.used }) {
			e.configureNode(m, "max-feature-version", "0")
		}
	}
}

// backUp takes a backup, and checks the cluster that is restored from it.
func (e *episode) backUp() func() {
	return func() {
		e.sim.Logf("backup")
		var file bytes.Buffer
		if !e.await(operationLimit, "a backup", func() error { return dumpAll(e.anyMember(), &file) }) {
			return
		}
		e.atEnd(func() { e.checkBackup(&file) })
	}
}

func dumpAll(m *member, file *bytes.Buffer) error {
	c, err := m.node.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	file.Reset()
	reply, err := c.Do("DUMPALL", "STREAM")
	for ; err == nil && reply.Kind == resp.BulkKind; reply, err = c.Receive() {
		file.WriteString(reply.Str)
	}
	if reply.IsError() {
		return errors.New(reply.Str)
	}
	return err
}

func (h *history) checkBackup(file *bytes.Buffer) {
	n := h.sim.Add(h.t)
	restored := &member{Machine: sim.MachineOf(n), node: n}
	if _, err := standalone.Restore(restored.Dir(), "wal", file); err != nil {
		h.fail("a backup cannot be restored: %v", err)
		return
	}
	restored.Start(h.t, nil)
	defer restored.Kill()
	h.insist(restored, "PING")
	h.checkBallast(restored)
	h.load.AuditRestored(n.Addr)
}
