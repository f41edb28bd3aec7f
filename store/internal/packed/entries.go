package packed

import "slices"

// Entries is a sequence of stream entries: two numbers and a text each. Unlike a Block it grows in place.
// Bytes that were written never change, so the texts that were read stay valid. The zero value is empty.
type Entries struct {
	data    []byte
	starts  []uint32 // of the entries that are left
	deleted int      // bytes of data
}

// Len returns the number of entries.
func (e *Entries) Len() int { return len(e.starts) }

// Bytes returns the size of the entries, without spare capacity and deleted ones.
func (e *Entries) Bytes() int { return len(e.data) - e.deleted + 4*len(e.starts) }

// Append adds an entry at the end. Those before it must take less than 4 GB.
func (e *Entries) Append(millis, seq uint64, text []byte) {
	e.starts = append(e.starts, uint32(len(e.data)))
	e.data = AppendString(AppendUint(AppendUint(e.data, millis), seq), asString(text))
}

func (e *Entries) reader(i int) Reader { return Reader{asString(e.data), int(e.starts[i])} }

// ID returns the numbers of entry i.
func (e *Entries) ID(i int) (millis, seq uint64) {
	r := e.reader(i)
	return r.Uint(), r.Uint()
}

// Text returns the text of entry i.
func (e *Entries) Text(i int) string {
	r := e.reader(i)
	r.Offset = skipNumber(r.Text, skipNumber(r.Text, r.Offset))
	return r.Next()
}

func (e *Entries) record(i int) []byte {
	text, start := asString(e.data), int(e.starts[i])
	return e.data[start:skipString(text, skipNumber(text, skipNumber(text, start)))]
}

// Delete removes the entries [from, to). Their bytes are freed once they are half of all.
func (e *Entries) Delete(from, to int) {
	for i := from; i < to; i++ {
		e.deleted += len(e.record(i))
	}
	if e.starts = slices.Delete(e.starts, from, to); 2*e.deleted > len(e.data) {
		e.Shrink()
	}
}

// Shrink frees spare capacity and the bytes of deleted entries, unless they are not worth a copy.
func (e *Entries) Shrink() {
	if spare := cap(e.data) - len(e.data); e.deleted == 0 && spare <= len(e.data)/64 {
		e.starts = slices.Clone(e.starts)
		return
	}
	kept := Entries{data: make([]byte, 0, len(e.data)-e.deleted), starts: make([]uint32, e.Len())}
	for i := range e.starts {
		kept.starts[i] = uint32(len(kept.data))
		kept.data = append(kept.data, e.record(i)...)
	}
	*e = kept
}

// Clone returns a copy that can be modified while e is read.
func (e *Entries) Clone() Entries {
	return Entries{slices.Clip(e.data), slices.Clone(e.starts), e.deleted}
}
