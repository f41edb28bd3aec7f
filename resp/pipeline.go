package resp

import "unsafe"

// pipeline is the commands of one read, on their way to the session.
type pipeline struct {
	cmds  []Command
	args  []string // what the Args of cmds are cut from
	sizes []int    // each command's number of arguments, then their lengths
}

// cut appends the n commands in frames without parsing them again, and returns the sizes of an
// incomplete one behind them. The arguments alias frames, so it must never change.
func (p *pipeline) cut(frames []byte, n int) (rest []int) {
	text, rest := unsafe.String(unsafe.SliceData(frames), len(frames)), p.sizes
	for range n {
		count, from := rest[0], len(p.args)
		text = text[headLength(count):]
		for _, size := range rest[1 : 1+count] {
			text = text[headLength(size):]
			p.args, text = append(p.args, text[:size]), text[size+len("\r\n"):]
		}
		p.cmds, rest = append(p.cmds, Command{Args: p.args[from:len(p.args):len(p.args)]}), rest[1+count:]
	}
	return rest
}

// headLength is the length of the line that announces n, without leading zeros.
func headLength(n int) int {
	length := len("$0\r\n")
	for ; n > 9; n /= 10 {
		length++
	}
	return length
}

// keepArgs is how many arguments a pipeline may have had to be used again.
const keepArgs = 16 << 10

// recycle returns a pipeline to the pool and clears the reference to it.
func (c *Conn) recycle(ref **pipeline) {
	p := *ref
	*ref = nil
	keep := keepArgs
	if cap(p.sizes) > crowdedPiece && c.server.isCrowded() { // or else each small piece would come to hold a large one
		keep = crowdedPiece / 2
	}
	if cap(p.args) > keep || cap(p.cmds) > keep || cap(p.sizes) > 2*keep {
		return
	}
	clear(p.args)
	clear(p.cmds)
	p.args, p.cmds, p.sizes = p.args[:0], p.cmds[:0], p.sizes[:0]
	c.server.pipelines.Put(p)
}
