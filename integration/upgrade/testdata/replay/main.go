// Command replay applies logs from standard input. For each entry it prints a line with the effects, reply,
// charged work and state hash in every group.
//
// TestReplay compiles it into a source tree together with the files that build that tree's state machine.
// This file compiles against every release.
package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"os"
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// replayLog and entry are described in replay_logs_test.go.
type replayLog struct {
	Groups  int
	Raised  bool
	Ahead   int
	Entries []entry
}

// versionOf returns the feature version of entry i in a replay at feature.
func (l replayLog) versionOf(i, feature int) int {
	isFirstHalf := i < len(l.Entries)/2
	switch {
	case isFirstHalf && l.Raised:
		return max(1, feature-1)
	case isFirstHalf && l.Ahead == feature+1:
		return l.Ahead
	}
	return feature
}

type entry struct {
	Advance int64
	Budget  int
	Args    []string
}

// replica is the state of one group.
type replica struct {
	table  *commands.Table
	store  *store.Store
	engine *commands.Engine
	tx     *store.Tx // the store reuses it for every entry
	out    *bufio.Writer
	index  uint64
	now    int64
}

func main() {
	feature := flag.Int("feature", 1, "feature version")
	restore := flag.Int("restore", 0, "entries between restores from a snapshot; 0: none")
	flag.Parse()
	var logs []replayLog
	check(gob.NewDecoder(os.Stdin).Decode(&logs))
	out, machines := bufio.NewWriter(os.Stdout), newMachines()
	for _, l := range logs {
		replay(out, machines, l, *feature, *restore)
	}
	fmt.Fprint(out, machines.missed())
	check(out.Flush())
}

func replay(out *bufio.Writer, machines *machines, l replayLog, feature, restore int) {
	replicas := make([]*replica, max(1, l.Groups))
	for group := range replicas {
		replicas[group] = machines.newReplica(group, len(replicas))
		replicas[group].start(out)
	}
	lease := "0" // the last that was granted
	for i, e := range l.Entries {
		for _, r := range replicas {
			r.now += e.Advance
			r.setFeatureVersion(l.versionOf(i, feature))
		}
		e.Args = withLease(e.Args, lease)
		if !runStep(replicas, e.Args) {
			for _, r := range replicas {
				reply := r.applyEntry(e)
				if reply.Kind == resp.BulkKind && slices.Contains(e.Args, "GRANT") {
					lease = reply.Str
				}
			}
		}
		fmt.Fprintln(out)
		if restore > 0 {
			for _, r := range replicas {
				r.snapshot(i%restore == 0)
			}
		}
	}
}

func (r *replica) start(out *bufio.Writer) {
	r.out, r.now = out, 1_720_000_000_000
	r.engine.Listen(^core.EventClass(0))
	r.engine.Observe(r.printEffects)
	r.tx = r.store.Begin(0, r.now)
}

func (r *replica) setFeatureVersion(version int) {
	if e, ok := any(r.engine).(interface{ SetFeatureVersion(int) }); ok { // 0.1.0 has none
		e.SetFeatureVersion(version)
	}
}

func (r *replica) applyEntry(e entry) resp.Reply {
	var cmd []byte
	if e.Budget > 0 && featureVersion(r.store) >= 3 {
		const batchMark, slowBatch, deferrals = 0xff, 0, 0
		cmd = binary.AppendUvarint([]byte{batchMark, slowBatch, deferrals}, uint64(e.Budget>>10))
	}
	wire := r.apply([][]byte{core.EncodeCommand(cmd, 0, e.Args)})[0]
	if spec, _ := r.resolve(e.Args); spec != nil {
		fmt.Fprintf(r.out, "permissions %.200q; ", fmt.Sprint(spec.KeyUses(e.Args))) // scripts check them in apply
	}
	reply, _, _ := resp.Parse(wire) // that of a batch does not parse
	return reply
}

func featureVersion(s *store.Store) int {
	if s, ok := any(s).(interface{ FeatureVersion() int }); ok {
		return s.FeatureVersion()
	}
	return 1
}

// withLease replaces the argument "%lease".
func withLease(args []string, lease string) []string {
	args = slices.Clone(args)
	if at := slices.Index(args, "%lease"); at >= 0 {
		args[at] = lease
	}
	return args
}

func (r *replica) apply(cmds [][]byte) [][]byte {
	r.index++
	replies := r.engine.Apply(r.index, r.now, cmds)
	fmt.Fprintf(r.out, "work %d %v, state %x, ", r.tx.Grown(0), *r.tx.Toil(), r.store.Hash())
	for _, reply := range replies {
		fmt.Fprintf(r.out, "reply %s, ", abridge(string(reply)))
	}
	return replies
}

func (r *replica) printEffects(e *commands.Effects) {
	if e.Restored {
		return
	}
	var effects []any
	for _, t := range e.Touched {
		effects = append(effects, []any{t.DB, t.Key, t.Expired, t.Author, t.All}) // the fields that all releases have
	}
	for _, effect := range e.Emitted {
		effects = append(effects, describeEffect(effect))
	}
	fmt.Fprintf(r.out, "effects %s, ", abridge(fmt.Sprint(effects)))
}

// abridge returns the checksum and the beginning of a text.
func abridge(text string) string {
	return fmt.Sprintf("%x %.300q", crc32.ChecksumIEEE([]byte(text)), text)
}

// snapshot freezes the state, so that the next entry copies what it changes.
func (r *replica) snapshot(restore bool) {
	frozen := r.engine.Freeze()
	if !restore {
		return
	}
	var snapshot bytes.Buffer
	_, err := frozen.WriteTo(&snapshot)
	check(err)
	check(r.engine.Restore(&snapshot))
}

// resolve finds a command as a script does.
func (r *replica) resolve(args []string) (*core.Spec, resp.Reply) {
	if t, ok := any(r.table).(interface {
		ResolveAt(*store.Tx, []string) (*core.Spec, resp.Reply)
	}); ok {
		return t.ResolveAt(r.tx, args)
	}
	return r.table.Resolve(args)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
