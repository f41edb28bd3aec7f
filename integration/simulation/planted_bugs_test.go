package simulation

import "coordd/integration/internal/build"

// A plantedBug breaks one guarantee, to show that the tests notice.
type plantedBug struct {
	name   string
	caught detector
	edits  []build.Edit // PLANTED is true if the bug is selected
}

var plantedBugs = []plantedBug{
	// A leader reads without asking whether it still leads.
	{"read-unconfirmed", byHistories("groups=1 workloads=keys actions=firewall"), []build.Edit{
		{File: "raftfsm/internal/readindex/leader.go", Old: "return p, rd.replica.MajorityWith(w.node) &&",
			New: "return p, (PLANTED || rd.replica.MajorityWith(w.node)) &&"},
	}},
	// The log acknowledges entries 300 ms before it writes them.
	{"reply-before-fsync", byHistories("groups=1 workloads=keys,appends actions=outage"), []build.Edit{
		{File: "raftfsm/internal/storage/append.go", Old: "\terr := l.Backend.StoreLogs(withChecksums(logs))\n",
			New: "if PLANTED { l.writeLater(logs); l.writing.Store(0); watch.stop(); return nil }\nerr := l.Backend.StoreLogs(withChecksums(logs))\n"},
		{File: "raftfsm/internal/storage/append.go", Old: "\treturn l.Backend.LastIndex()\n", New: "if PLANTED { return l.toldIndex() }\nreturn l.Backend.LastIndex()\n"},
		{File: "raftfsm/internal/storage/log.go", Old: "\tl.mu.Lock()\n\tl.tail, l.bytes = nil, 0\n", New: "awaitLater(l)\nl.mu.Lock()\nl.tail, l.bytes = nil, 0\n"},
		{File: "raftfsm/internal/storage/log.go", Old: "\terr := l.ReadFromDisk(index, log)\n", New: "awaitLater(l)\nerr := l.ReadFromDisk(index, log)\n"},
	}},
	// A term or vote is written 10 s after it was given.
	{"vote-unsynced", byHistories("groups=1 workloads=keys actions=kill,outage"), []build.Edit{
		{File: "raftfsm/internal/storage/stable.go", Old: "\tif err := s.store.Set(records); err != nil {\n",
			New: "if PLANTED { s.setLater(records) } else if err := s.store.Set(records); err != nil {\n"},
		{File: "raftfsm/internal/storage/stable.go", Old: "\tb, err := s.store.Get(key)\n",
			New: "b, err := s.store.Get(key)\nif v, ok := unsynced.Load([2]any{s.store, string(key)}); ok { b, err = v.([]byte), nil }\n"},
	}},
	// Commands that are resent after a change of leader are applied again. Nodes without a replica
	// resend the most, because they cannot take the replies from their own state machine.
	{"no-dedup", byHistories("nodes=5 replicas=3 groups=1 sync-ms=50 workloads=appends actions=kill,firewall"), []build.Edit{
		{File: "raftfsm/internal/fsm/fsm.go", Old: "\tfresh   int // how many of its commands are new\n", New: "fresh, again int\n"},
		{File: "raftfsm/internal/fsm/fsm.go", Old: "\t\tif s.Next() > w.Next {\n",
			New: "if old := s.Cmds[:min(w.Next, s.Next())-s.First]; PLANTED && len(old) > 0 {\n" +
				"p.again, fresh = len(old), append(fresh[:len(fresh):len(fresh)], old...) }\nif s.Next() > w.Next {\n"},
		{File: "raftfsm/internal/fsm/fsm.go", Old: "\t\tw.Record(", New: "replies = replies[p.again:]\nw.Record("},
	}},
	// Log time follows the leader's wall clock.
	{"wall-clock-time", byHistories("groups=1 workloads=deadlines,leases actions=clock-step"), []build.Edit{
		{File: "raftfsm/internal/clock/clock.go", Old: "\tc.last = max(c.last, c.microsLocked()/1000)\n",
			New: "if PLANTED { c.last = max(c.last, c.Source.Wall()) } else { c.last = max(c.last, c.microsLocked()/1000) }\n"},
	}},
	// A slot move leaves out the last changes before the switch.
	{"move-loses-writes", byHistories("groups=2 workloads=keys,across-groups actions=reshard,slow-link"), []build.Edit{
		{File: "frontend/move/transfer.go", Old: "&a.Slots)\n\tif err := a.export(ctx, f); err != nil {\n",
			New: "&a.Slots)\nif PLANTED { f.Release() } else if err := a.export(ctx, f); err != nil {\n"},
	}},
	// A replica expires keys by its own clock.
	{"local-expiry", byHistories("groups=1 workloads=deadlines actions=kill,pause"), []build.Edit{
		{File: "store/keys.go", Old: "Leases && tx.s.head.reached(e.expiry())\n",
			New: "Leases && (tx.s.head.reached(e.expiry()) || PLANTED && tx.WallTime(e.expiry()) <= time.Now().UnixMilli())\n"},
		{File: "store/keys.go", Old: "import (\n", New: "import (\n\"time\"\n"},
	}},
	// CHANGES FROM 0 leaves out changes to keys that it has already sent.
	{"changes-torn-state", byHistories("groups=1 workloads=changes actions=slow-link"), []build.Edit{
		{File: "commands/state/changes/page.go", Old: "keep = r.wasScanned\n", New: "keep = func(key string) bool { return !PLANTED && r.wasScanned(key) }\n"},
	}},
	// CHANGES does not know which records belong to a transaction across groups.
	{"changes-half-transaction", byHistories("groups=3 workloads=moments actions=slow-route"), []build.Edit{
		{File: "commands/state/crossgroup/parts.go", Old: "\t\tm.tx.SetPart(p)\n", New: "if !PLANTED { m.tx.SetPart(p) }\n"},
	}},
	// A listing holds no group, and does not check that its keys have stayed the same.
	{"listing-unchecked", byTest("frontend/crossgroup", "TestListingsSeeOneMoment"), []build.Edit{
		{File: "frontend/crossgroup/read.go", Old: "if s.names != \"\" {", New: "if s.names != \"\" && !PLANTED {"},
	}},
	// A script lists keys while other clients write.
	{"script-lists-unheld", byHistories("groups=3 workloads=moments actions=slow-route"), []build.Edit{
		{File: "frontend/crossgroup/rounds.go", Old: "\tif e.holdsAll {\n", New: "if e.holdsAll && !PLANTED {\n"},
	}},
	// The parts of a transaction meet their limits after it has committed.
	{"limits-after-commit", byHistories("groups=3 workloads=moments actions=slow-route"), []build.Edit{
		{File: "frontend/crossgroup/trial.go", Old: "return !t.alone }", New: "return !PLANTED && !t.alone }"},
	}},
	// A run on previews edits the value that the next run borrows too.
	{"loan-edited", byHistories("nodes=4 replicas=3 groups=6 workloads=moments actions=slow-route"), []build.Edit{
		{File: "store/loan.go", Old: "\tif e.setStamp(0);", New: "if PLANTED { e = l.entry }\nif e.setStamp(0);"},
	}},
	// A group's new leader does not ask which leases have ended elsewhere.
	{"lease-end-missed", byHistories("groups=3 workloads=leases actions=kill,power-loss"), []build.Edit{
		{File: "frontend/lease/follower.go", Old: "missed && !f.doubtAll(ctx, g, w)", New: "missed && !PLANTED && !f.doubtAll(ctx, g, w)"},
	}},
	// Recovery drops the holds of a transaction without asking its decider.
	{"recovery-aborts", byHistories("groups=3 workloads=across-groups actions=aim aim=coordd.txn-decide"), []build.Edit{
		{File: "frontend/crossgroup/recovery.go", Old: "if r.Phase != crossgroupstate.Waiting {", New: "if r.Phase != crossgroupstate.Waiting && !PLANTED {"},
	}},
	// Commands do not wait for a transaction across groups that holds their keys.
	{"holds-ignored", byHistories("groups=3 workloads=across-groups actions=slow-route"), []build.Edit{
		{File: "commands/state/crossgroup/steps.go", Old: "\t\tm.tx.Holds().Add(key)\n", New: "if !PLANTED { m.tx.Holds().Add(key) }\n"},
	}},
	// A voter confirms a read although it is in another term.
	{"read-ignores-term", byHistories("groups=1 workloads=keys actions=brief-firewall"), []build.Edit{
		{File: "raftfsm/internal/readindex/round.go", Old: "term == cl.point.term &&", New: "(PLANTED || term == cl.point.term) &&"},
	}},
	// With an even number of voters, half of them answer reads without a majority.
	{"read-confirmed-by-half", byTest("raftfsm/internal/readindex", "TestReadNeedsAMajorityInTheLeadersTerm"), []build.Edit{
		{File: "raftfsm/internal/readindex/round.go", Old: "len(all)/2", New: "(len(all)-map[bool]int{true: 1}[PLANTED])/2"},
	}},
	// A read is answered by a round that started before it.
	{"read-joins-running-round", byTest("raftfsm/internal/readindex", "TestAReadIgnoresEarlierRounds"), []build.Edit{
		{File: "raftfsm/internal/readindex/follower.go", Old: "\tr := f.replica\n",
			New: "r := f.replica\nif c := f.last; PLANTED && c != nil && !c.over.Load() { c.waiting = append(c.waiting, waiting...); finished(); return }\n"},
		{File: "raftfsm/internal/readindex/follower.go", Old: "\tslow := ", New: "if PLANTED { f.last = c }\nslow := "},
		{File: "raftfsm/internal/readindex/follower.go", Old: "type follower struct {\n", New: "type follower struct {\nlast *leaderCall\n"},
	}},
	// The follower that asks counts although it is in another term.
	{"asker-in-any-term", byTest("raftfsm/internal/readindex", "TestWhenTheAskingNodeCounts"), []build.Edit{
		{File: "raftfsm/internal/readindex/leader.go", Old: "if w.term != p.term {",
			New: "if !PLANTED && w.term != p.term {"},
	}},
	// A leader that has voted in a later term counts itself.
	{"leader-in-any-term", byTest("raftfsm/internal/readindex", "TestADeposedLeaderConfirmsNothing"), []build.Edit{
		{File: "raftfsm/internal/readindex/leader.go", Old: "rd.replica.Term() == term",
			New: "(PLANTED || rd.replica.Term() == term)"},
	}},
	// A learner that asks counts as a voter.
	{"asker-without-vote", byTest("raftfsm/internal/readindex", "TestWhenTheAskingNodeCounts"), []build.Edit{
		{File: "raftfsm/internal/replica/replica.go", Old: "if s.Suffrage != raft.Voter {",
			New: "if s.Suffrage != raft.Voter {\nif PLANTED && string(s.ID) == other { among++ }"},
	}},
	// The leader and the follower that asks are taken for a majority of four.
	{"asker-makes-half", byTest("raftfsm/internal/readindex", "TestWhenTheAskingNodeCounts"), []build.Edit{
		{File: "raftfsm/internal/replica/replica.go", Old: "among > voters/2",
			New: "among > voters/2 || PLANTED && among == 2"},
	}},
	// A replica that has forgotten its past confirms reads.
	{"abstainer-confirms", byTest("raftfsm/internal/readindex", "TestAnAbstainingReplicaConfirmsNothing"), []build.Edit{
		{File: "raftfsm/internal/readindex/confirm.go", Old: "if r.Abstains() {",
			New: "if !PLANTED && r.Abstains() {"},
	}},
	// A poll is answered from the local replica, without a read index.
	{"poll-unconfirmed", byTest("integration/simulation", "TestPollsAtALaggingFollowerSeeEarlierWrites"), []build.Edit{
		{File: "frontend/session/noop.go", Old: "\tnow, err := g.ReadIndex(", New: "if PLANTED { return g.Engine(), g.Now() }\nnow, err := g.ReadIndex("},
	}},
	// A replica is read before it has applied the read index.
	{"read-before-apply", byTest("raftfsm/internal/readindex", "TestAReadWaitsForApply"), []build.Edit{
		{File: "raftfsm/internal/readindex/reader.go", Old: "if r.Applied() >= p.index {",
			New: "if PLANTED || r.Applied() >= p.index {"},
	}},
	// A read of a queue misses the items that are due to return.
	{"read-misses-returning-items", byTest("commands", "TestEveryReadAtEveryDeadline"), []build.Edit{
		{File: "store/overdue.go", Old: "return mayBeList &&",
			New: "return !PLANTED && mayBeList &&"},
	}},
	// With lease reads, a leader that has handed over answers with stale data.
	{"lease-survives-transfer", byTest("raftfsm/internal/readindex", "TestNoLeaseAfterATransfer"), []build.Edit{
		{File: "raftfsm/internal/readindex/lease.go", Old: "rd.replica.Transport.TransferTerm() != p.term",
			New: "(PLANTED || rd.replica.Transport.TransferTerm() != p.term)"},
	}},
	// An early renewal is answered COMMITTED when only the leader has it.
	{"committed-without-quorum", byTest("integration/simulation", "TestEarlyRenewalNeedsAQuorum"), []build.Edit{
		{File: "raftfsm/internal/proposal/committed.go", Old: "w.scanned < r.Raft.CommitIndex();",
			New: "w.scanned < r.Raft.CommitIndex() || PLANTED && w.scanned < r.Raft.LastIndex();"},
	}},
	// A late renewal with a shorter TTL ends a lock early.
	{"renewal-shortens-lock", byTest("integration/simulation", "TestTranscriptsOnThreeNodes/commands"), []build.Edit{
		{File: "commands/internal/coordination/lock/renew.go", Old: "old != 0 && old < tx.WallTime(end)",
			New: "old != 0 && (PLANTED || old < tx.WallTime(end))"},
	}},
	// During a reshard a renewal is answered COMMITTED but never applied.
	{"committed-after-slot-move", byTest("integration/simulation", "TestEarlyRenewalFollowsItsSlot"), []build.Edit{
		{File: "server/internal/shards/renewal.go", Old: "g.cluster.cfg.KeepsSlots(ctx, g.id) {",
			New: "(PLANTED || g.cluster.cfg.KeepsSlots(ctx, g.id)) {"},
	}},
	// Locks expire 5 s late.
	{"late-lock-expiry", byHistories("groups=1 workloads=deadlines episodes=1"), []build.Edit{
		{File: "commands/internal/coordination/lock/request.go", Old: "core.HoldExpiry(tx, r.ttlMillis)",
			New: "core.HoldExpiry(tx, r.ttlMillis+map[bool]int64{true: 5000}[PLANTED && r.ttlMillis > 0])"},
	}},
	// Idle time extends locks and leases as if it were an outage.
	{"idle-time-counts-as-outage", byTest("integration/simulation", "TestLockExpiresOnTimeInAnIdleCluster"), []build.Edit{
		{File: "raftfsm/internal/logtime/keeper.go", Old: "if r.HasLeases() {", New: "if !PLANTED && r.HasLeases() {"},
	}},
	// A read sees members that are due at exactly the present log time, behind a backlog.
	{"read-skips-expiry-backlog", byTest("commands", "TestReadsAroundTheDeadlineOfABacklog"), []build.Edit{
		{File: "commands/view_expiry.go", Old: "next > until)", New: "next > until || PLANTED && next == until)"},
	}},
	// A queued command runs after its permission was revoked.
	{"no-second-acl-check", byHistories("groups=1 workloads=revocations episodes=1"), []build.Edit{
		{File: "frontend/session/checks.go", Old: "if o.rules == rules || o.extra().acknowledges {",
			New: "if PLANTED || o.rules == rules || o.extra().acknowledges {"},
	}},
	// Later commands of a pipeline run although an earlier one failed.
	{"pipeline-continues", byHistories("groups=1 workloads=jobs actions=outage episodes=6"), []build.Edit{
		{File: "frontend/session/queue.go", Old: "q.fail(o.groups, o.err, !o.writes())", New: "if !PLANTED { q.fail(o.groups, o.err, !o.writes()) }"},
	}},
	// A queued transaction adds data to a group that has become full.
	{"exec-skips-memory-check", byTest("frontend/session", "TestMemoryIsCheckedWithinAPipeline"), []build.Edit{
		{File: "frontend/session/checks.go", Old: "return o.call.spec.Name == commands.ExecName &&",
			New: "return !PLANTED && o.call.spec.Name == commands.ExecName &&"},
	}},
	// An element popped for a BRPOP client that has gone returns to the wrong end.
	{"brpop-undone-at-head", byTest("commands/state/block", "TestEscrowOfEveryCommand"), []build.Edit{
		{File: "commands/state/block/undo.go", Old: "[]string{rightEnd, reply.Elems[1].Str}",
			New: "[]string{map[bool]string{false: rightEnd, true: leftEnd}[PLANTED], reply.Elems[1].Str}"},
	}},
	// A client that loses its permission just before it blocks is still served.
	{"waiter-misses-acl-change", byTest("frontend/block", "TestReconsider"), []build.Edit{
		{File: "frontend/block/sleeper.go", Old: "b.Reconsider(c) //", New: "if !PLANTED { b.Reconsider(c) } //"},
	}},
	// A slow coordinator commits half of a transaction that recovery has aborted.
	{"abort-keeps-epoch", byTest("frontend/crossgroup", "TestRecovery"), []build.Edit{
		{File: "commands/state/crossgroup/steps.go", Old: "m.raiseEpoch(epoch)", New: "if !PLANTED { m.raiseEpoch(epoch) }"},
	}},
	// Recovery drops a record that has been granted since, so half of a transaction is lost.
	{"recovery-drops-changed-record", byTest("frontend/crossgroup", "TestLateRecoveryOfAQueuedTransaction"), []build.Edit{
		{File: "commands/state/crossgroup/steps.go", Old: "strconv.FormatUint(r.Version, 10) == args[1]",
			New: "(PLANTED || strconv.FormatUint(r.Version, 10) == args[1])"},
	}},
	// After ACL SETUSER default off, new connections need no login.
	{"disabled-default-user-logs-in", byTest("frontend/acl", "TestLoginNeedsAnEnabledUserAndItsPassword"), []build.Edit{
		{File: "frontend/acl/users.go", Old: "first.IsPasswordless() && first.IsEnabled()", New: "first.IsPasswordless() && (PLANTED || first.IsEnabled())"},
	}},
	// A lagging node refuses a password that was just set.
	{"login-without-refresh", byTest("frontend/acl", "TestLoginRefreshes"), []build.Edit{
		{File: "frontend/acl/login.go", Old: "u.cfg.Refresh()", New: "if !PLANTED { u.cfg.Refresh() }"},
	}},
	// CLUSTER FORGET is accepted although it would leave a group without a live majority.
	{"removal-leaves-half", byTest("raftfsm/internal/membership", "TestRemovalAndDrainAreChecked"), []build.Edit{
		{File: "raftfsm/internal/membership/view.go", Old: "live > len(remaining)/2",
			New: "live > len(remaining)/2 || PLANTED && 2*live == len(remaining)"},
	}},
	// A joining node that is behind or dead gets a vote, and can cost the quorum.
	{"learner-promoted-early", byTest("raftfsm", "TestADistantNodeCatchesUpUnderWrites"), []build.Edit{
		{File: "raftfsm/internal/membership/reconcile.go", Old: "c.Leadership.CaughtUp(m) &&",
			New: "(PLANTED || c.Leadership.CaughtUp(m)) &&"},
	}},
}

// plantedStorage does the delayed writes, in their order.
const plantedStorage = `package storage

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

var unsynced, lastLater sync.Map

func later(of any, by time.Duration, f func()) {
	done := make(chan struct{})
	previous, _ := lastLater.Swap(of, done)
	time.AfterFunc(by, func() {
		if previous != nil {
			<-previous.(chan struct{})
		}
		f()
		close(done)
	})
}

func awaitLater(of any) {
	if done, ok := lastLater.Load(of); ok {
		<-done.(chan struct{})
	}
}

func (l *Log) writeLater(logs []*raft.Log) {
	later(l, 300*time.Millisecond, func() {
		if l.Backend.StoreLogs(withChecksums(logs)) == nil {
			_ = l.mark.raise(logs[len(logs)-1].Index)
		}
	})
}

func (l *Log) toldIndex() (uint64, error) {
	l.mu.RLock()
	n, first := uint64(len(l.tail)), l.first
	l.mu.RUnlock()
	if n > 0 {
		return first + n - 1, nil
	}
	awaitLater(l)
	return l.Backend.LastIndex()
}

func (s Stable) setLater(records map[string][]byte) {
	for key, record := range records {
		unsynced.Store([2]any{s.store, key}, record)
	}
	later(s.store, 10*time.Second, func() { _ = s.store.Set(records) })
}
`
