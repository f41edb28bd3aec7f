package store

import (
	"bytes"
	"errors"
	"math"

	"coordd/internal/slots"
)

var errTooLarge = errors.New("the key is too large")

// keyWriter encodes a copy or a patch.
type keyWriter struct {
	*SlotExporter // nil until a part is written
	room          int
	shift         clockShift
	parts         uint64
	chunks        []byte
}

func newKeyWriter(shift clockShift, limit int) *keyWriter {
	return &keyWriter{shift: shift, room: limit}
}

func (w *keyWriter) begin() {
	w.SlotExporter = NewSlotExporter(slots.Set{})
	w.limit, w.send = min(w.room, math.MaxInt-1)+1, func(chunk []byte) error {
		if len(w.chunks)+len(chunk) > w.room {
			return errTooLarge
		}
		w.chunks = append(w.chunks, chunk...)
		return nil
	}
}

// write adds the change from old to e of part number i. Either may be nil.
func (w *keyWriter) write(i int, part keyPart, old, e *entry) {
	if w.parts == 0 {
		w.begin()
	}
	w.parts, w.db = w.parts|1<<i, part.db.number
	if e == nil {
		w.op(opDelete).Uint(uint64(w.db))
		w.w.String(part.key)
		return
	}
	unstamped := e.load() // stamps differ between replicas
	unstamped.setStamp(0)
	w.entry(old, &unstamped)
}

func (w *keyWriter) finish(bits uint64, effects keyEffects) (string, bool) {
	if w.parts != 0 {
		w.endChunk()
	}
	var out bytes.Buffer
	head := newEncoder(&out)
	head.Ints(w.shift.lease, w.shift.log)
	head.Uint(w.parts | bits)
	effects.encode(head)
	head.Flush()
	return out.String() + string(w.chunks), w.parts == 0 || w.w.Err == nil
}
