package script

import (
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/script/lua"
	"coordd/store"
)

// weight is what the keys of a command hold.
type weight struct {
	bytes    int // of strings
	elements int // of all else
}

func (w weight) size() int {
	const perElement = 64
	return w.bytes + perElement*w.elements
}

// slow returns the steps for 64 elements of the keys of a command that does more to
// each than pass it, and 0 for other commands.
func slow(name string) int {
	switch name {
	case "linsert", "lpos", "lrem", "memory|usage", "pick":
		return 16
	case "sdiff", "sinter", "sintercard", "sunion":
		return 64
	case "zrangestore":
		return 128
	case "sdiffstore", "sinterstore", "sunionstore", "zdiff", "zinter", "zintercard", "zunion":
		return 256
	case "sort", "sort_ro", "zdiffstore", "zinterstore", "zunionstore":
		return 512
	case "georadius", "georadius_ro", "georadiusbymember", "georadiusbymember_ro", "geosearch", "geosearchstore":
		return 1024
	}
	return 0
}

// charge counts what a command may have to look at. The commands themselves know
// no limits. It returns the size of its keys' values: what they grow by is
// counted after a write.
func (r *run) charge(m *lua.Machine, spec *core.Spec, args []string) (size int) {
	const fastRead = core.Read | core.Fast
	if spec.Flags&fastRead == fastRead {
		return 0
	}
	w := r.weigh(spec, args)
	if inner := commands.Inner(spec, args); inner != nil {
		if spec, _ = r.Table().ResolveAt(r.tx, inner); spec == nil {
			return w.size()
		}
		args = inner
	}
	m.Step(r.work(spec, args, w))
	m.Step(r.texts(spec, args) / textPerStep)
	return w.size()
}

const (
	toilPerStep = 16  // store.Toil's steps are shorter
	textPerStep = 256 // bytes of members
)

// texts are the bytes of the members that a command on several sets looks up: all of
// them, and for a difference those of the first set once for each other.
func (r *run) texts(spec *core.Spec, args []string) (bytes int) {
	switch spec.Name {
	case "sdiff", "sdiffstore", "sinter", "sintercard", "sinterstore", "sunion", "sunionstore",
		"zdiff", "zdiffstore", "zinter", "zintercard", "zinterstore", "zunion", "zunionstore":
	default:
		return 0
	}
	first := true
	for i := range spec.Keys.In(args) {
		if i == 1 && strings.HasSuffix(spec.Name, "store") {
			continue // the destination
		}
		size := 0
		switch key := args[i]; r.tx.Type(key) {
		case store.SetType:
			s, _ := r.tx.SetOf(key)
			s.Each(func(m string) bool { size += len(m); return true })
		case store.ZSetType:
			z, _ := r.tx.ZSet(key)
			z.Range(0, z.Len(), func(m string, _ float64) bool { size += len(m); return true })
		}
		if first && commands.IsDifference(spec.Name) {
			size *= len(args)
		}
		first = false
		bytes += size
	}
	return bytes
}

// work estimates how many steps a command is worth. Few go through all of a
// collection, but all that change a string copy it.
func (r *run) work(spec *core.Spec, args []string, w weight) int {
	const bytesPerStep, elementsPerStep, pairsPerStep = 64, 64, 16
	steps := w.bytes/bytesPerStep + effort(spec.Name, args)
	switch spec.Name {
	case "keys":
		return compared(r.tx.Len(), args[1:])
	case "scan":
		return compared(min(counted(args), r.tx.Len()), args[1:])
	case "hscan", "sscan", "zscan":
		return compared(min(counted(args), w.elements), args[2:])
	case "lcs":
		a, _, _ := r.tx.Get(args[1])
		b, _, _ := r.tx.Get(args[2])
		return steps + len(a)*len(b)/pairsPerStep
	}
	if spec.Flags&core.Fast != 0 {
		return steps
	}
	each := max(1, slow(spec.Name))
	for _, a := range args {
		if (spec.Name == "sort" || spec.Name == "sort_ro") && strings.EqualFold(a, "get") {
			each += slow(spec.Name)
		}
	}
	return steps + w.elements*each/elementsPerStep
}

// effort is what a command is worth whatever its keys hold.
func effort(name string, args []string) int {
	const flush, registers, perRestored = 200, 2000, 2
	switch name {
	case "flushall", "flushdb":
		return flush
	case "pfcount", "pfmerge":
		if len(args) > 2 { // of one key the count is known
			return registers * len(args)
		}
	case "restore":
		return size(args) / perRestored
	}
	return 0
}

// compared is what it takes to compare so many names with a pattern, which may be any
// of the arguments.
func compared(names int, args []string) int {
	const perStep = 16 // bytes of the pattern
	longest := 0
	for _, a := range args {
		longest = max(longest, len(a))
	}
	return names * (1 + longest/perStep)
}

// counted is the largest COUNT among the arguments of a SCAN.
func counted(args []string) int {
	most := 10
	for i, a := range args[1:] {
		if n, err := strconv.Atoi(a); err == nil && strings.EqualFold(args[i], "count") {
			most = max(most, n)
		}
	}
	return most
}

// weigh estimates what the values of a command's keys take.
func (r *run) weigh(spec *core.Spec, args []string) (w weight) {
	for i := range spec.Keys.In(args) {
		one := r.weighKey(args[i])
		w.bytes += one.bytes
		w.elements += one.elements
	}
	return w
}

func (r *run) weighKey(key string) (w weight) {
	w.bytes, w.elements = r.tx.Size(key)
	return w
}
