package crossgroup

import (
	"coordd/commands"
	"coordd/resp"
)

// A Request.Pipeline shares the steps of a transaction, but each of its commands ends as if it were alone.
// They also share a request's limits, so a pipeline that might reach those is turned down before it starts.
const pipelineName = "coordd.txn-pipeline" // part...

// maxPipelineBytes bounds the data that a group's part of a pipeline may read.
const maxPipelineBytes = 4 << 20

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
func (p *plan) noteUses(calls []commands.Call) bool {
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
		for _, at := range c.keys {
			key := c.args[at]
			if whole || c.spec.Flags&commands.DenyOOM == 0 {
				s := p.share(p.groupOf(key))
				s.Uses, reread = append(s.Uses, use{c.DB, key, whole}), reread+written[key]
			}
			written[key] += size
		}
	}
	return reread <= maxPipelineBytes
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
	return bytes > maxPipelineBytes
}

func (m machine) pipeline(part []string) resp.Reply { return m.table.RunAsPipeline(m.tx, part) }
