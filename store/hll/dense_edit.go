package hll

import "slices"

// Value is a stored string that can be read in parts.
type Value interface {
	Len() int
	Slice(from, to int) string
}

// Edit replaces three bytes, which hold four registers, of a dense HyperLogLog.
type Edit struct {
	Offset int
	Bytes  [3]byte
}

// DenseEdits returns the edits that add elements to v, without copying it. It returns
// false if v is not a dense HyperLogLog, or if so many registers change that a Sketch is cheaper.
func DenseEdits(v Value, elements []string) (edits []Edit, ok bool) {
	const maxEdits = 32
	header := v.Slice(0, headerSize)
	if v.Len() != denseSize || header[:len(magic)] != magic || !IsDense(header) {
		return nil, false
	}
	for _, element := range elements {
		h := hash(element)
		register, value := int(h&(registers-1)), rank(h>>registerBits)
		offset := headerSize + register/4*3
		stored := v.Slice(offset, offset+3)
		if denseAt(stored, register%4) >= value {
			continue
		}
		i := slices.IndexFunc(edits, func(e Edit) bool { return e.Offset == offset })
		if i < 0 {
			if i = len(edits); i == maxEdits {
				return nil, false
			}
			edits = append(edits, Edit{offset, [3]byte([]byte(stored))})
		}
		b := edits[i].Bytes[:]
		setDense(b, register%4, max(value, denseAt(b, register%4)))
	}
	if end := header[headerSize-3:]; len(edits) > 0 && end[2]&0x80 == 0 { // as Sketch.Outdate
		edits = append(edits, Edit{headerSize - 3, [3]byte{end[0], end[1], end[2] | 0x80}})
	}
	return edits, true
}
