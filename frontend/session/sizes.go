package session

import (
	"context"
	"sync"
	"time"

	"coordd/commands/core"
	"coordd/frontend/crossgroup"
	"coordd/frontend/shard"
)

const (
	// smallValues is the memory in bytes that the values of the enclosed reads between two writes may have in a
	// transaction across groups.
	smallValues = 8 << 10
	// sharedValues is the same for all enclosed reads of a pipeline in one transaction.
	sharedValues = 256 << 10
	// sizeSamples is enough to see nearly every element of a small value.
	sizeSamples = "256"
	// unknownSize counts as large.
	unknownSize = smallValues + 1
	// maxMeasuring is how long a stalled group delays the commands before its reads.
	maxMeasuring = 250 * time.Millisecond
)

// valueSizes has the keys that enclosed reads name. It is a hint, since they are not held yet. The
// transaction has a higher limit of its own (MaxBatchData in commands/state/crossgroup).
type valueSizes map[dbKey]*valueSize

type dbKey struct {
	db   int
	name string
}

// keyAt returns an argument of the op, or of a command of its transaction, as a key.
func (o *op) keyAt(args []string, at int) dbKey { return dbKey{o.db, args[at]} }

// valueSize is in bytes.
type valueSize struct {
	stored  int
	written int // by the earlier ops, at most
}

// measure asks the groups for the sizes that are missing, all at once.
func (sizes valueSizes) measure(x *executor, ops []op) {
	missing := map[int][]dbKey{} // by group
	for i := range ops {
		o := &ops[i]
		if !o.enclosed {
			continue
		}
		for at := range o.spec.Keys.In(o.args) {
			if key := o.keyAt(o.args, at); sizes[key] == nil {
				group := x.router.GroupOfKey(key.name)
				missing[group] = append(missing[group], key)
				sizes[key] = &valueSize{stored: unknownSize}
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), maxMeasuring)
	defer cancel()
	var groups sync.WaitGroup
	for group, keys := range missing {
		groups.Go(func() {
			var usages [][]byte
			for _, key := range keys {
				usages = append(usages, core.EncodeCommand(nil, key.db, []string{"MEMORY", "USAGE", key.name, "SAMPLES", sizeSamples}))
			}
			replies, _ := shard.Read(ctx, x.router.Cluster.Group(group), usages) // or they stay unknown
			for i, reply := range replies {
				if !reply.IsError() {
					sizes[keys[i]].stored = int(reply.Int)
				}
			}
		})
	}
	groups.Wait()
}

// admit marks the enclosed reads of large values as slow. It returns how many ops may run together. They
// end where the small values add up, or before a read whose keys the writes may have made large. Those are measured again.
func (sizes valueSizes) admit(ops []op) int {
	total, sinceWrite := 0, 0
	for i := range ops {
		o := &ops[i]
		if o.enclosed {
			read := sizes.of(o)
			bytes := read.stored + read.written
			sinceWrite += read.stored
			switch {
			case sinceWrite > smallValues, crossgroup.GeneratedBytes(o.spec, o.args) > 0:
				o.slow = true
			case bytes > smallValues:
				for at := range o.spec.Keys.In(o.args) {
					delete(sizes, o.keyAt(o.args, at))
				}
				return i
			case total+bytes > sharedValues:
				return i
			default:
				total += bytes
			}
		} else if !o.answered && o.writes() {
			sizes.write(o)
			sinceWrite = 0
		}
	}
	return len(ops)
}

// of sums up the keys of a read.
func (sizes valueSizes) of(read *op) (sum valueSize) {
	for at := range read.spec.Keys.In(read.args) {
		s := sizes[read.keyAt(read.args, at)]
		sum.stored += s.stored
		sum.written += s.written
	}
	return sum
}

// write counts what an op may add to its keys. A script needs no more care, since its transaction runs outside apply.
func (sizes valueSizes) write(o *op) {
	o.any(func(spec *core.Spec, args []string) bool {
		keys := countKeys(spec, args)
		mayCopy := keys > 1 && spec.Flags&core.MultiShard == 0 && o.call.script == 0
		for at := range spec.Keys.In(args) {
			switch s := sizes[o.keyAt(args, at)]; {
			case s == nil:
			case mayCopy, crossgroup.GeneratedBytes(spec, args) > smallValues:
				s.stored = unknownSize
			default:
				s.written += size(args) / keys
			}
		}
		return false
	})
}
