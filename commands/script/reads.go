package script

import (
	"maps"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
)

// maxReadBytes limits what a run keeps of the keys that it has read.
const maxReadBytes = 1 << 20

// reads collects the commands.ScriptReads of a run.
type reads struct {
	keys  map[string]bool
	bytes int
}

// noteReads records the keys of a read-only command, if the script's client may cache them.
func (r *run) noteReads(spec *core.Spec, args []string) {
	if r.tx.Author() == "" || spec.Flags&core.Read == 0 || spec.Flags&(core.PubSub|core.NotKeys) != 0 || !atLeastV3(r.tx) {
		return
	}
	if r.reads.keys == nil {
		r.reads.keys = map[string]bool{}
	}
	for i := range spec.Keys.In(args) {
		const overhead = 32
		if key := args[i]; !r.reads.keys[key] && r.reads.bytes <= maxReadBytes {
			r.reads.keys[strings.Clone(key)], r.reads.bytes = true, r.reads.bytes+len(key)+overhead
		}
	}
}

func (r *run) emitReads() {
	if len(r.reads.keys) > 0 {
		r.tx.Emit(commands.ScriptReads{
			Author: strings.Clone(r.tx.Author()), Keys: slices.Sorted(maps.Keys(r.reads.keys)), Overflow: r.reads.bytes > maxReadBytes,
		})
	}
}
