package resp

import (
	"fmt"
	"unsafe"

	"github.com/tidwall/redcon"
)

// pipeline is the commands of one read, on their way to the session.
type pipeline struct {
	cmds []Command
	args []string // what the Args of cmds are cut from
	raw  [][]byte // scratch space of the parser
}

// parse appends the n commands in frames, which the guard has validated. The arguments
// alias frames, so it must never change.
func (p *pipeline) parse(frames []byte, n int) {
	for range n {
		whole, raw, _, rest, err := redcon.ReadNextCommand(frames, p.raw)
		if !whole {
			panic(fmt.Sprintf("resp: a validated command does not parse: %v", err))
		}
		from := len(p.args)
		for i, arg := range raw {
			p.args = append(p.args, unsafe.String(unsafe.SliceData(arg), len(arg)))
			raw[i] = nil
		}
		p.cmds = append(p.cmds, Command{Args: p.args[from:len(p.args):len(p.args)]})
		p.raw, frames = raw, rest
	}
}

// keepArgs is how many arguments a pipeline may have had to be used again.
const keepArgs = 16 << 10

// recycle gives the pipeline back when nobody uses it any more.
func (c *Conn) recycle() {
	p := c.pipeline
	c.pipeline = nil
	if cap(p.args) > keepArgs || cap(p.cmds) > keepArgs {
		return
	}
	clear(p.args)
	clear(p.cmds)
	p.args, p.cmds = p.args[:0], p.cmds[:0]
	c.server.pipelines.Put(p)
}
