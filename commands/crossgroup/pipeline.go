package crossgroup

import (
	"math"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/resp"
)

// A Request.Pipeline shares the steps of a transaction, but each of its commands ends as if it were alone.
// They also share a request's limits, so a pipeline that might reach those is turned down before it starts.
const pipelineName = "coordd.txn-pipeline" // part...

// maxPipelineBytes bounds the data that a group's part of a pipeline may read or generate.
func maxPipelineBytes(budget int) int { return min(4<<20, budget/4) }

// use is a call's reading of a key.
type use struct {
	DB    int
	Key   string
	Whole bool // or else about one element
}

func (c *codec) use(u *use) {
	number(c, &u.DB)
	c.text(&u.Key)
	c.bool(&u.Whole)
}

// noteUses lists what the calls of a pipeline read, and reports whether it can run as one.
func (p *plan) noteUses(calls []commands.Call, budget int) bool {
	written, reread := map[string]int{}, 0
	for _, call := range calls {
		c := parse(p.table, call)
		if c.spec == nil {
			continue
		}
		whole, size := commands.NeedsLimits(c.spec, c.args), 0
		for _, arg := range c.args {
			size += len(arg)
		}
		generated := generatedBy(c)
		reread += generated
		for _, at := range c.keys {
			key := c.args[at]
			if whole || c.spec.Flags&commands.DenyOOM == 0 {
				s := p.share(p.groupOf(key))
				s.Uses, reread = append(s.Uses, use{c.DB, key, whole}), reread+written[key]
			}
			written[key] = max(written[key], generated) + size
		}
	}
	return reread <= maxPipelineBytes(budget)
}

// generatedBy estimates the bytes that a call may need although neither its arguments nor its keys have them.
func generatedBy(c command) (bytes int) {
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

func (m machine) tooLarge(uses []use) bool {
	const samples = 4
	var bytes int64
	for _, u := range uses {
		tx := m.tx.On(u.DB)
		size := tx.Memory(u.Key, samples)
		if _, elements := tx.Size(u.Key); !u.Whole {
			size /= int64(max(elements, 1))
		}
		bytes += size
	}
	return bytes > 0 && bytes > int64(maxPipelineBytes(commands.RequestLimitsOf(m.tx).Budget))
}

func (m machine) pipeline(part []string) resp.Reply { return m.table.RunAsPipeline(m.tx, part) }
