package resp

// AppendInParts is Append for a large reply. Whenever dst has reached size bytes it calls
// send, which returns the buffer to go on with.
func (r Reply) AppendInParts(dst []byte, p Proto, size int, send func([]byte) []byte) []byte {
	switch r.Kind {
	case BulkKind:
		dst = appendHead(dst, '$', int64(len(r.Str)))
		for rest := r.Str; rest != ""; {
			if len(dst) >= size {
				dst = send(dst)
			}
			n := min(len(rest), size)
			dst, rest = append(dst, rest[:n]...), rest[n:]
		}
		return append(dst, '\r', '\n')
	case ArrayKind, SetKind, PushKind, MapKind, PairsKind, ItemsKind:
		dst, pair := appendAggregateHead(dst, r, p)
		for i, n := 0, 0; i < len(r.Elems); i, n = i+1, n+r.Elems[i].width() {
			if len(dst) >= size {
				dst = send(dst)
			}
			if pair != 0 && n%2 == 0 && r.Elems[i].Kind != encodedKind {
				dst = appendHead(dst, pair, 2)
			}
			dst = r.Elems[i].AppendInParts(dst, p, size, send)
		}
		return dst
	}
	return r.Append(dst, p)
}

// WriteInParts calls write, which sends one reply of about size bytes with several calls of
// Write and Flush. What is pushed meanwhile follows that reply. All of it counts against the
// output limits from the start, as if it had been written at once.
func (c *Conn) WriteInParts(size int, write func()) {
	c.out.mu.Lock()
	c.out.inParts, c.out.unwritten = true, size
	c.out.mu.Unlock()
	write()
	c.out.mu.Lock()
	pushed := c.out.postponed.head != nil
	c.out.pending.moveFrom(&c.out.postponed)
	c.out.inParts, c.out.unwritten = false, 0
	c.out.mu.Unlock()
	if pushed {
		c.sendSoon()
	}
}
