package script

import (
	"math"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/script/lua"
	"coordd/resp"
)

// What calling a command costs, in steps.
const (
	stepsPerCall     = 140
	stepsPerWrite    = 100
	stepsPerArgument = 20
	stepsPerElement  = 20 // that it adds or removes
	copiedPerStep    = 12 // bytes
)

// metered runs a data command and counts its work and the data that it adds.
func (r *run) metered(m *lua.Machine, spec *core.Spec, args []string) resp.Reply {
	const fastRead = core.Read | core.Fast
	if spec.Flags&fastRead == fastRead {
		return r.execute(m, spec, args)
	}
	before := r.weighData(spec, args)
	m.Step(r.estimate(spec, args, before))
	if spec.Flags&core.Write == 0 {
		return r.execute(m, spec, args)
	}
	if size(args) > r.limits.Bytes { // many arguments may be one long string
		m.Hold(size(args))
	}
	grown, removed := r.tx.Grown(0), r.tx.Account().Refunds.Removed
	reply := r.execute(m, spec, args)
	after := r.weighData(spec, args)
	m.Spend(stepsPerWrite + min(r.tx.Grown(0)-grown, after.bytes)/copiedPerStep)
	if !freesAtOnce(spec) && r.tx.Account().Refunds.Removed == removed {
		m.Spend(stepsPerElement * max(after.elements-before.elements, before.elements-after.elements))
	}
	added := after.size() - before.size()
	if after.bytes == 0 { // the store counts the bytes of strings only
		r.tx.Grown(size(args))
		if after.elements > before.elements || spec.Flags&core.PubSub != 0 {
			added += size(args)
		}
	}
	// Data from before the script stays in memory in case it is undone.
	added = max(added, -r.stored)
	r.stored += added
	m.Hold(added)
	return reply
}

// weighData is weigh without channels, which are routed like keys.
func (r *run) weighData(spec *core.Spec, args []string) weight {
	if spec.Flags&core.PubSub != 0 {
		return weight{}
	}
	return r.weigh(spec, args)
}

// freesAtOnce reports whether a command removes a collection in constant time.
func freesAtOnce(spec *core.Spec) bool { return spec.Name == "del" || spec.Name == "unlink" }

// estimate returns the work of a command whose keys hold w, in units of lua.Machine.Step.
// Arguments and the reply are counted elsewhere.
func (r *run) estimate(spec *core.Spec, args []string, w weight) int {
	if inner := commands.Inner(spec, args); inner != nil {
		if spec, _ = r.Table().ResolveAt(r.tx, inner); spec == nil {
			return 0
		}
		args = inner
	}
	const perLookup, skippedPerUnit = 4, 4096
	const sparseBytes, perFloat, perSwap = 12 << 10, 100, 1000
	switch spec.Name {
	case "set", "setex", "psetex", "setnx", "mset", "msetnx", "getset", "getex", "getdel", "del", "unlink",
		"append", "setrange", "getrange", "substr", "setbit", "bitfield", "bitcount", "bitpos",
		"expire", "pexpire", "expireat", "pexpireat", "persist":
		return 0
	case "sinter", "sintercard", "sinterstore", "zinter", "zintercard", "zinterstore":
		if least := r.smallestSource(spec, args); least*len(args) < w.elements/perLookup {
			return perLookup * least * len(args)
		}
	case "keys", "scan", "hscan", "sscan", "zscan":
		return perLookup * r.work(spec, args, w)
	case "lcs":
		return 2 * r.work(spec, args, w)
	case "rename", "renamenx", "zrangestore", "pick", "linsert", "lpos", "lrem", "geosearch", "geosearchstore",
		"georadius", "georadius_ro", "georadiusbymember", "georadiusbymember_ro":
		return w.elements / skippedPerUnit
	case "memory|usage", "move":
		return r.work(spec, args, w)
	case "dump":
		return r.work(spec, args, w) + perLookup*w.elements
	case "pfadd":
		if w.bytes > sparseBytes { // a dense sketch is edited in place
			return 0
		}
	case "incrbyfloat", "hincrbyfloat":
		return perFloat
	case "swapdb":
		return perSwap
	}
	if slow(spec.Name) > 0 {
		return perLookup*r.work(spec, args, w) + r.texts(spec, args)/textPerStep
	}
	units := r.work(spec, args, weight{bytes: w.bytes})
	if spec.Flags&core.Fast == 0 {
		units += w.elements / skippedPerUnit
	}
	return units
}

// smallestSource returns the number of elements in the smallest set of an intersection.
func (r *run) smallestSource(spec *core.Spec, args []string) int {
	least := math.MaxInt32
	for i := range spec.Keys.In(args) {
		if i > 1 || !strings.HasSuffix(spec.Name, "store") {
			least = min(least, r.weighKey(args[i]).elements)
		}
	}
	return least
}
