package raftfsm

import (
	"fmt"
	"io"
	"testing"
	"time"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
)

// oldDirectory returns the configuration of a single node whose files have the formats of an old release. Each group
// has applied the first command at a log time, and has the others in its log.
func oldDirectory(t *testing.T, kind string, groups, version int, logTime time.Time, first string, logged ...string) Config {
	t.Helper()
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.RaftLog, cfg.Groups = kind, groups
	write := func(w io.Writer) (cmds [][]byte, err error) {
		machine := newToy()
		machine.Apply(1, logTime.UnixMilli(), oneCmd(first))
		for _, cmd := range logged {
			cmds = append(cmds, []byte(cmd))
		}
		_, err = machine.Freeze().WriteTo(w)
		return cmds, err
	}
	_, _, err := Restore(RestoreConfig{
		Dir: cfg.Dir, RaftLog: kind, Groups: groups, Finish: func(string) error { return nil },
		Seed: func(uint32) (Seed, error) {
			return Seed{Index: 1, LogTime: logTime.UnixMilli(), FeatureVersion: version, Write: write}, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestOldGroupsAreRaisedBeforeTheyServe(t *testing.T) {
	t.Parallel()
	for version := features.V1; version < features.Oldest; version++ {
		cfg := oldDirectory(t, "bolt", 2, version, time.Now(), "k saved", "k logged")
		cfg.MaxFeatureVersion = features.Oldest
		n := start(t, cfg)
		if err := n.AwaitUpgrade(patientContext(t)); err != nil {
			t.Fatal(err)
		}
		if got := n.Group(MetaGroup).FeatureVersion(); got != features.Oldest {
			t.Errorf("from version %d: group 0 is at %d after AwaitUpgrade", version, got)
		}
		requireValues(t, n, []string{"saved", "logged"})
		if got := n.Group(1).FeatureVersion(); got != features.Oldest {
			t.Errorf("from version %d: group 1 has served at %d", version, got)
		}
		n.stop()
	}
}

func TestTheUpgradeIsAnOutageAtEveryVersion(t *testing.T) {
	t.Parallel()
	for version := features.V1; version < features.Oldest; version++ {
		var machine *leaseToy
		n := startWith(t, oldDirectory(t, "bolt", 1, version, time.Now().Add(-time.Hour), "k v"), func(inner *toy) Machine {
			machine = &leaseToy{toy: inner}
			return machine
		})
		waitReady(t, n)
		n.stop()
		if machine.outage < hourMillis {
			t.Errorf("from version %d: leases were spared only %d ms of an hour", version, machine.outage)
		}
	}
}

// At version 1, a wall clock that was ahead once has left log time there.
func TestFutureLogTimeOfVersion1Heals(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	future := time.Now().Add(time.Hour)
	n := start(t, oldDirectory(t, "bolt", 1, features.V1, future, fmt.Sprint("until ", future.UnixMilli()+100)))
	waitReady(t, n)
	testwait.Until(t, "the deadline passes", func() bool { return n.toys[1].NextDeadline() == 0 })
	n.waitForClocks(t, 1, 0)
}
