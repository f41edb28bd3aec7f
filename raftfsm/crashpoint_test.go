package raftfsm

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"coordd/internal/testing/short"
	"coordd/raftfsm/internal/crashpoint"
	"coordd/raftfsm/internal/storage"
)

// In the crash point tests, a node with 2 KB WAL segments runs in a child process under ptrace. After each create,
// write, sync, truncate, rename and remove, package crashpoint records what a kill, a power loss or a torn write
// would leave: about 1,300 distinct directories over both log stores. Each must pass Check, start, hold every
// acknowledged entry and vote, and accept new entries.
//
// Directory entries count as durable at once; integration/internal/faultfs covers their loss.

// crashDirEnv is set in the child process that runs a workload, to its data directory.
const crashDirEnv = "CRASHPOINT_DIR"

// memoryDir is a temporary directory in which syncs are free, if the system has one.
func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "coordd-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// withJournal is the name of a store in which a journal stands in front of raft-wal.
const withJournal = "journal"

func crashConfig(t *testing.T, dir, kind string) Config {
	cfg := testConfig(t, dir, "127.0.0.1:0")
	cfg.RaftLog, cfg.Log = strings.Replace(kind, withJournal, "wal", 1), slog.New(slog.DiscardHandler)
	return cfg
}

// useJournal migrates the node's directory, if that is the store under test.
func useJournal(t *testing.T, n *testNode) {
	t.Helper()
	if strings.HasSuffix(t.Name(), "/"+withJournal) {
		if err := enableJournal(n); err != nil {
			t.Fatal(err)
		}
	}
}

func checkpointJournal(t *testing.T, n *testNode) {
	t.Helper()
	if err := n.env.Journal.Checkpoint(); err != nil {
		t.Fatal(err)
	}
}

// forEachCrashPoint runs workload in a child process, once for each log store, and calls
// restart on every state that a crash could leave. Progress counts the calls of ack.
func forEachCrashPoint(t *testing.T, workload func(t *testing.T, cfg Config, ack func()), restart func(t *testing.T, cfg Config, progress int)) {
	segmentSize := wal.DefaultSegmentSize // a global, so the test must not be parallel
	wal.DefaultSegmentSize = 2048
	t.Cleanup(func() { wal.DefaultSegmentSize = segmentSize })
	for _, kind := range []string{"wal", "bolt", withJournal} {
		t.Run(kind, func(t *testing.T) {
			if dir := os.Getenv(crashDirEnv); dir != "" {
				progress := 0
				workload(t, crashConfig(t, dir, kind), func() {
					progress++
					if err := crashpoint.SetProgress(dir, progress); err != nil {
						t.Fatal(err)
					}
				})
				return
			}
			for i, image := range recordCrashPoints(t) {
				t.Run(fmt.Sprintf("%d step %d %s", i, image.Progress, image.Name), func(t *testing.T) {
					t.Parallel()
					cfg := crashConfig(t, memoryDir(t), kind)
					if err := image.Restore(cfg.Dir); err != nil {
						t.Fatal(err)
					}
					if storage.Exists(filepath.Join(cfg.Dir, storage.NodeFileName)) {
						requireHealthyDir(t, cfg.Dir)
					}
					restart(t, cfg, image.Progress)
					requireHealthyDir(t, cfg.Dir)
				})
			}
		})
	}
}

// recordCrashPoints runs the current test again, in a traced child process.
func recordCrashPoints(t *testing.T) []*crashpoint.Image {
	dir := memoryDir(t)
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=5m")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), crashDirEnv+"="+dir), output, output
	images, err := crashpoint.Record(cmd, dir)
	if errors.Is(err, crashpoint.ErrUnsupported) {
		t.Skip(err)
	}
	if err != nil || len(images) == 0 {
		text, _ := os.ReadFile(output.Name())
		t.Fatalf("workload: %d crash points, %v\n%s", len(images), err, text)
	}
	t.Logf("%d crash points", len(images))
	return images
}

func requireHealthyDir(t *testing.T, dir string) {
	t.Helper()
	if found, err := Check(dir, toyMachine); err != nil || !Healthy(found) {
		t.Errorf("Check: %+v, %v", found, err)
	}
}

// snapshotAndCompact takes a snapshot of group 1 and keeps one entry of the log.
func snapshotAndCompact(t *testing.T, n *testNode) {
	t.Helper()
	r := n.Group(1).replica.Raft
	rc := r.ReloadableConfig()
	rc.TrailingLogs = 1
	if err := errors.Join(r.ReloadConfig(rc), r.Snapshot().Error()); err != nil {
		t.Fatal(err)
	}
}

// A single node bootstraps, elects itself, writes, rotates segments, takes a snapshot and stops.
func TestCrashPointsOfALeader(t *testing.T) {
	short.Skip(t)
	var values []string
	for i := range uint64(7) {
		values = append(values, paddedValue(i, 0))
	}
	forEachCrashPoint(t, func(t *testing.T, cfg Config, ack func()) {
		cfg.HeartbeatTimeout = patience // tracing is slow
		n := start(t, cfg)
		waitReady(t, n)
		for i, v := range values {
			propose(t, n, "k "+v)
			ack()
			switch i {
			case 0:
				useJournal(t, n)
			case 3:
				checkpointJournal(t, n)
			case len(values) - 2:
				snapshotAndCompact(t, n)
			}
		}
	}, func(t *testing.T, cfg Config, acked int) {
		n := start(t, cfg)
		defer n.stop()
		propose(t, n, "other value")
		if got := read(t, n, "k"); len(got) < acked || len(got) > len(values) || !slices.Equal(got, values[:len(got)]) {
			t.Errorf("%d writes were acknowledged; the node has %.6q", acked, got)
		}
	})
}

// followerStep is one request to a follower, and what the follower has promised by answering.
type followerStep struct {
	action string // "vote", "append", "install" or "snapshot"
	term   uint64
	log    scriptedLog // after the step
	commit uint64
}

// candidateIn alternates, so that a half-stored vote names the wrong node.
func candidateIn(term uint64) raft.RPCHeader { return scriptedHeader([]string{"a", "b"}[term%2]) }

// followerScript is written for segments that are full after six entries.
func followerScript() []followerStep {
	two := bootstrapLog().withWrites(2, 10)
	three := two[:9].withWrites(3, 7).withMembers(3, "af")
	four := three[:11].withMembers(4, "abcf").withWrites(4, 9).withMembers(4, "abcdf").withWrites(4, 4)
	five := four[:23].withWrites(5, 4)
	six := five[:24].withWrites(6, 2).withMembers(6, "abdf")
	return []followerStep{
		{"vote", 2, two[:1], 0},
		{"append", 2, two[:4], 2},
		{"append", 2, two[:8], 4}, // rotates
		{"append", 2, two, 8},
		{"vote", 3, two, 8},
		{"append", 3, three[:16], 9}, // truncates the open segment (ForceSeal); fills the next in one write
		{"append", 3, three, 9},      // a membership change that is never committed
		{"append", 4, four[:13], 13}, // truncates into a sealed segment; adds a member
		{"snapshot", 4, four[:13], 13},
		{"install", 4, four[:23], 23}, // past the end of the log, with another member
		{"append", 4, four, 23},
		{"vote", 5, four, 23},
		{"install", 5, five[:24], 24}, // over a longer log that diverged; removes the oldest snapshot
		{"append", 5, five[:25], 24},
		{"append", 5, five, 24},
		{"append", 6, six, 27}, // truncates the whole log; removes a member
	}
}

func (s followerStep) run(p scriptedPeers) {
	switch s.action {
	case "vote":
		if !p.requestVote(candidateIn(s.term), s.term, s.log) {
			p.t.Fatalf("no vote in term %d", s.term)
		}
	case "append":
		p.replicate(s.term, s.log, s.commit)
	case "install":
		p.installSnapshot(s.term, s.log)
	case "snapshot":
		snapshotAndCompact(p.t, p.node)
	}
}

// With scripted peers, a follower votes, appends, rotates segments, truncates its log, takes and installs
// snapshots, and sees membership changes.
func TestCrashPointsOfAFollower(t *testing.T) {
	short.Skip(t)
	script := followerScript()
	forEachCrashPoint(t, func(t *testing.T, cfg Config, ack func()) {
		p := startScripted(t, cfg)
		useJournal(t, p.node)
		for i, step := range script {
			step.run(p)
			ack()
			if i == 2 { // the next step's entries are truncated while only the journal has them
				checkpointJournal(t, p.node)
			}
		}
	}, func(t *testing.T, cfg Config, done int) {
		p := startScripted(t, cfg)
		defer p.node.stop()
		interrupted := script[min(done, len(script)-1)]
		requireVotesKept(p, script[:done])
		if done > 0 {
			requireEntriesKept(p, script[done-1].log, interrupted.log)
		}
		term := interrupted.term + 1
		log := interrupted.log.withWrites(term, 1)
		p.replicate(term, log, log.last().Index)
		if got := p.node.toys[1].list("k"); !slices.Equal(got, log.values()) {
			t.Errorf("after catching up: %.6q, want %.6q", got, log.values())
		}
		got, want := p.node.Group(1).replica.Raft.GetConfiguration().Configuration(), raft.DecodeConfiguration(log.configuration().Data)
		if !slices.Equal(got.Servers, want.Servers) {
			t.Errorf("members: %v, want %v", got, want)
		}
	})
}

func requireVotesKept(p scriptedPeers, done []followerStep) {
	term, stable := p.node.Group(1).replica.Raft.CurrentTerm(), p.node.env.Stable.Group(1, p.node.fatal)
	voteTerm, termErr := stable.GetUint64(keyVoteTerm)
	candidate, err := stable.Get(keyVoteFor)
	if err = errors.Join(err, termErr); err != nil {
		p.t.Fatal(err)
	}
	if voteTerm == term && !bytes.Equal(candidate, candidateIn(term).Addr) {
		p.t.Errorf("the stored vote of term %d names %q, which did not ask for it", term, candidate)
	}
	for _, step := range done {
		if term < step.term || step.action == "vote" && voteTerm < step.term {
			p.t.Errorf("term %d and a vote of term %d after a %s in term %d", term, voteTerm, step.action, step.term)
		}
	}
	if rival := candidateIn(term + 1); p.requestVote(rival, term, nil) {
		p.t.Errorf("%s gets a vote in term %d with an empty log", rival.ID, term)
	}
}

// requireEntriesKept looks for the acknowledged entries, except those that the interrupted
// step was replacing.
func requireEntriesKept(p scriptedPeers, acked, next scriptedLog) {
	g := p.node.Group(1)
	for i := int(g.Status().Snapshot); i < min(len(acked), len(next)) && acked[i] == next[i]; i++ {
		var got raft.Log
		if err := g.replica.Log.GetLog(acked[i].Index, &got); err != nil || got.Term != acked[i].Term || !bytes.Equal(got.Data, acked[i].Data) {
			p.t.Errorf("acknowledged entry %d of term %d is lost: term %d, %v", acked[i].Index, acked[i].Term, got.Term, err)
		}
	}
}
