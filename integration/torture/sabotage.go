//go:build linux

package main

import (
	"fmt"
	"strings"

	"coordd/integration/internal/build"
)

// A sabotage is a bug that a run must find.
type sabotage struct {
	name  string
	what  string
	run   string // arguments of a run that finds it
	edits []build.Edit
	files map[string]string // that are added, by name
}

func (s *sabotage) patch() build.Patch { return build.Patch{Edits: s.edits, Files: s.files} }

// sabotages are the bugs. Each breaks one promise, and shows without help from a disk
// that forgets: what is not synced is not even written when the process is killed.
var sabotages = []sabotage{
	{name: "read-unconfirmed", what: "a leader reads without asking whether it still leads",
		run: "--seed 42 --faults wake-leader,pause-leader,stutter,kill-one", edits: []build.Edit{{
			File: "raftfsm/internal/readindex/confirm.go", Old: "\t\tc.gather(claims, voters, body)\n",
			New: "\t\tfor _, cl := range claims {\n\t\t\tcl.need = 0\n\t\t}\n\t\t_ = body\n",
		}}},
	{name: "reply-before-fsync", what: "the log says that entries are on the disk some time before they are",
		run: "--seed 31 --faults kill-all,kill-majority,kill-leader", edits: []build.Edit{{
			File: "raftfsm/internal/storage/append.go", Old: "\terr := l.Backend.StoreLogs(withChecksums(logs))\n\tif err == nil {\n\t\terr = l.mark.raise(logs[len(logs)-1].Index)\n\t}\n",
			New: "\tvar err error\n\tlater(l, 300*time.Millisecond, func() {\n\t\tif err := l.Backend.StoreLogs(withChecksums(logs)); err != nil {\n\t\t\tl.fatal(err)\n\t\t}\n" +
				"\t\t_ = l.mark.raise(logs[len(logs)-1].Index)\n\t})\n",
		}, {
			File: "raftfsm/internal/storage/append.go", Old: "\treturn l.Backend.LastIndex()\n", New: "\treturn l.toldIndex()\n",
		}, {
			File: "raftfsm/internal/storage/log.go", Old: "\tl.mu.Lock()\n\tl.tail, l.bytes = nil, 0\n", New: "\tdrain(l)\n\tl.mu.Lock()\n\tl.tail, l.bytes = nil, 0\n",
		}, {
			File: "raftfsm/internal/storage/log.go", Old: "\terr := l.ReadFromDisk(index, log)\n", New: "\tdrain(l)\n\terr := l.ReadFromDisk(index, log)\n",
		}}, files: map[string]string{"raftfsm/internal/storage/later.go": laterFile, "raftfsm/internal/storage/laterlog.go": laterLogFile}},
	{name: "vote-unsynced", what: "a node says that its vote is on the disk some time before it is",
		run: "--seed 32 --faults kill-all,kill-leader,isolate-leader", edits: []build.Edit{{
			File: "raftfsm/internal/storage/stable.go", Old: "\tif err := s.store.Set(records); err != nil {\n",
			New: "\tfor key, record := range records {\n\t\tvotes.Store(key, record)\n\t}\n" +
				"\tlater(s.store, voteDelay, func() { _ = s.store.Set(records) })\n\tif err := error(nil); err != nil {\n",
		}, {
			File: "raftfsm/internal/storage/stable.go", Old: "\tb, err := s.store.Get(key)\n",
			New: "\tb, err := s.store.Get(key)\n\tif v, ok := votes.Load(string(key)); ok {\n\t\tb, err = v.([]byte), nil\n\t}\n",
		}}, files: map[string]string{"raftfsm/internal/storage/later.go": laterFile}},
	{name: "no-dedup", what: "what is sent again after a change of leader is applied again",
		run: "--seed 32 --faults kill-leader,pause-leader,isolate-leader,lost-replies,kill-all", edits: []build.Edit{{
			File: "raftfsm/internal/fsm/fsm.go", Old: "\tfresh   int // how many of its commands are new\n", New: "\tfresh   int\n\tagain   int\n",
		}, {
			File: "raftfsm/internal/fsm/fsm.go", Old: "\t\tif s.Next() > w.Next {\n",
			New: "\t\tif old := s.Cmds[:min(w.Next, s.Next())-s.First]; len(old) > 0 {\n\t\t\tp.again = len(old)\n" +
				"\t\t\tfresh = append(fresh[:len(fresh):len(fresh)], old...)\n\t\t}\n\t\tif s.Next() > w.Next {\n",
		}, {
			File: "raftfsm/internal/fsm/fsm.go", Old: "\t\tw.Record(", New: "\t\treplies = replies[p.again:]\n\t\tw.Record(",
		}}},
	{name: "wall-clock-time", what: "log time follows the leader's wall clock",
		run: "--seed 2 --faults clock-forward,clock-back", edits: []build.Edit{{
			File: "raftfsm/internal/clock/clock.go", Old: "max(c.last, c.microsLocked()/1000)", New: "max(c.last, c.Source.Wall())",
		}}},
	{name: "move-loses-writes", what: "a slot move leaves out the last changes before the switch",
		run: "--sharded --seed 1 --faults delay", edits: []build.Edit{{
			File: "commands/move/transfer.go", Old: ".encode(hooks)\n\tif err := a.export(ctx, f); err != nil {\n",
			New: ".encode(hooks)\n\tif f.Release(); err != nil {\n",
		}}},
	{name: "local-expiry", what: "a node goes by its own clock when it looks whether a key is past its deadline",
		run: "--seed 21", edits: []build.Edit{{
			File: "store/keys.go", Old: "Leases && tx.s.head.reached(e.expiry())\n",
			New: "Leases && (tx.s.head.reached(e.expiry()) || tx.WallTime(e.expiry()) <= raftfsm.WallClock(time.Now()))\n",
		}, {
			File: "store/keys.go", Old: "import (\n", New: "import (\n\t\"time\"\n\t\"coordd/raftfsm\"\n",
		}}, files: map[string]string{"raftfsm/wallclock.go": "package raftfsm\n\nimport \"coordd/raftfsm/internal/clock\"\n\nvar WallClock = clock.WallClock\n"}},
	{name: "changes-torn-state", what: "CHANGES FROM 0 leaves out changes to keys that it has already sent",
		run: "--seed 2 --faults kill-one", edits: []build.Edit{{
			File: "commands/changes/page.go", Old: "r.found.add(record[recordHead:], count, r.wasScanned)", New: "",
		}}},
	{name: "lease-end-missed", what: "a group's new leader does not ask which leases have ended elsewhere",
		run: "--seed 2 --groups 3 --faults kill-leader,transfer", edits: []build.Edit{{
			File: "commands/lease/follower.go", Old: "missed && !f.doubtAll(ctx, g, w)", New: "missed && false",
		}}},
	{name: "recovery-aborts", what: "recovery drops the holds of a transaction across groups without asking its decider",
		run: "--seed 1 --groups 3 --faults kill-one,kill-all", edits: []build.Edit{{
			File: "commands/crossgroup/recovery.go", Old: "if r.Phase != waiting {", New: "if false {",
		}}},
	{name: "holds-ignored", what: "reads and writes do not wait for a transaction across groups that holds their keys",
		run: "--seed 1 --groups 3 --faults delay", edits: []build.Edit{{
			File: "commands/crossgroup/steps.go", Old: "\t\tm.tx.Hold(key)\n", New: "\t\t_ = key\n",
		}}},
}

// laterFile does things in their order, each some time after it was asked for.
const laterFile = `package storage

import (
	"sync"
	"time"
)

var (
	votes  sync.Map
	queues sync.Map
)

const voteDelay = 3 * time.Second

func queue(of any) chan func() {
	q, old := queues.LoadOrStore(of, make(chan func(), 1<<20))
	if !old {
		go func() {
			for f := range q.(chan func()) {
				f()
			}
		}()
	}
	return q.(chan func())
}

func later(of any, by time.Duration, f func()) {
	due := time.Now().Add(by)
	queue(of) <- func() {
		time.Sleep(time.Until(due))
		f()
	}
}

func drain(of any) {
	done := make(chan struct{})
	queue(of) <- func() { close(done) }
	<-done
}
`

// laterLogFile has a log say that it goes as far as it was told to.
const laterLogFile = `package storage

func (l *Log) toldIndex() (uint64, error) {
	l.mu.RLock()
	n, first := uint64(len(l.tail)), l.first
	l.mu.RUnlock()
	if n > 0 {
		return first + n - 1, nil
	}
	drain(l)
	return l.Backend.LastIndex()
}
`

func sabotageNamed(name string) *sabotage {
	for _, s := range sabotages {
		if s.name == name {
			return &s
		}
	}
	return nil
}

func listSabotages() string {
	var b strings.Builder
	for _, s := range sabotages {
		fmt.Fprintf(&b, "  %-18s %s\n  %18s found with %s\n", s.name, s.what, "", s.run)
	}
	return b.String()
}
