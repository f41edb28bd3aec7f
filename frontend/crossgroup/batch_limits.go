package crossgroup

import (
	"math"
	"strconv"
	"strings"

	"coordd/commands/core"
)

// Apply cannot stop in the middle of a batch, so commands that may read or generate much data are left out of it.

// reads reports whether a command reads the values of its keys, and whether all of them.
func (c *command) reads() (some, whole bool) {
	whole = core.NeedsLimits(c.spec, c.args)
	return whole || c.spec.Flags&core.DenyOOM == 0, whole
}

// sizeEstimate counts the data that the groups do not have yet, because the batch itself writes it.
type sizeEstimate struct {
	written map[string]int // by key
	room    int
	keys    int
}

// admits counts the commands of one call, and reports whether there is room for them.
func (e *sizeEstimate) admits(inner []command) bool {
	needed := 0
	for i := range inner {
		c := &inner[i]
		if e.keys+len(c.keys) > manyKeys {
			return false
		}
		e.keys += len(c.keys)
		generated, size := generatedBy(c), sizeOf(c.args)
		needed += generated
		for _, at := range c.keys {
			before := e.written[c.args[at]]
			if reads, _ := c.reads(); reads {
				needed += before
			}
			e.written[c.args[at]] = max(before, generated) + size
		}
	}
	if needed > e.room {
		return false
	}
	e.room -= needed
	return true
}

// GeneratedBytes estimates the bytes that a command may need although neither its arguments nor its keys have
// them. A Pipeline ends before a command that needs many.
func GeneratedBytes(spec *core.Spec, args []string) int {
	return generatedBy(&command{spec: spec, args: args})
}

// generatedBy is GeneratedBytes for a call.
func generatedBy(c *command) (bytes int) {
	const unknown = math.MaxInt32
	offset := func(arg string) int {
		n, _ := strconv.ParseUint(strings.TrimPrefix(arg, "#"), 10, 32) // the handler refuses what is invalid
		if strings.HasPrefix(arg, "#") {
			n *= 64 // the widest field
		}
		return int(min(n, unknown))
	}
	switch c.spec.Name {
	case "setrange":
		return offset(c.args[2])
	case "setbit":
		return offset(c.args[2]) / 8
	case "bitfield":
		for i := 2; i+2 < len(c.args); i++ {
			if strings.EqualFold(c.args[i], "set") || strings.EqualFold(c.args[i], "incrby") {
				bytes = max(bytes, offset(c.args[i+2])/8)
			}
		}
	case "srandmember", "hrandfield", "zrandmember":
		if len(c.args) > 2 && strings.HasPrefix(c.args[2], "-") {
			return unknown
		}
	case "lcs":
		return unknown
	}
	return bytes
}
