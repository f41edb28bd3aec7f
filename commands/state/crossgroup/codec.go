package crossgroup

import (
	"sync"

	"coordd/commands"
	"coordd/internal/varint"
)

// message is a struct that is stored or logged. Its fields method lists them for both directions,
// in an order that is part of the log and snapshot formats.
type message interface{ fields(c *codec) }

// codec reads if in is set, and otherwise writes.
type codec struct {
	in     *varint.Reader
	source string // of in
	out    []byte
}

func encode(m message) string {
	c := encoders.Get().(*codec)
	m.fields(c)
	text := string(c.out)
	c.out = c.out[:0]
	if cap(c.out) <= maxPooledBytes {
		encoders.Put(c)
	}
	return text
}

// maxPooledBytes is the largest buffer that encoders keeps.
const maxPooledBytes = 1 << 20

var encoders = sync.Pool{New: func() any { return new(codec) }}

// decode stops the node at a malformed message, since only this package writes them. The result
// aliases text.
func decode[T any, P interface {
	*T
	message
}](text string) P {
	m := P(new(T))
	c := codec{in: &varint.Reader{Rest: []byte(text)}, source: text}
	m.fields(&c)
	if c.in.Err != nil || c.in.More() {
		panic("txn: malformed message")
	}
	return m
}

func number[T ~int | ~int64 | ~uint64 | ~uint8](c *codec, p *T) {
	if c.in != nil {
		*p = T(c.in.Uint())
	} else {
		c.out = varint.AppendUints(c.out, uint64(*p))
	}
}

func list[T any](c *codec, p *[]T, each func(*T)) {
	n := len(*p)
	number(c, &n)
	if c.in != nil && (n < 0 || n > len(c.in.Rest)) {
		c.in.Fail()
	} else if c.in != nil {
		*p = make([]T, n)
	}
	for i := range *p {
		each(&(*p)[i])
	}
}

func (c *codec) bool(p *bool) { c.flags(p) }

// flags packs booleans into one number, so more can be added behind them.
func (c *codec) flags(all ...*bool) {
	n := 0
	for i, p := range all {
		if *p {
			n |= 1 << i
		}
	}
	number(c, &n)
	for i, p := range all {
		*p = n&(1<<i) != 0
	}
}

// optional reports whether a last field, which older versions lack, is to be read or written.
func (c *codec) optional(set bool) bool { return c.in == nil && set || c.in != nil && c.in.More() }

func (c *codec) text(p *string) {
	if c.in != nil {
		n := len(c.in.Bytes())
		*p = c.source[:len(c.source)-len(c.in.Rest)]
		*p = (*p)[len(*p)-n:]
	} else {
		c.out = varint.AppendBytes(c.out, *p)
	}
}

func (c *codec) texts(p *[]string) { list(c, p, c.text) }

func (c *codec) call(p *commands.Call) {
	number(c, &p.DB)
	c.texts(&p.Args)
}

func (c *codec) watched(p *commands.Watched) {
	number(c, &p.DB)
	c.text(&p.Key)
	number(c, &p.Version)
}
