package store

const (
	// notesBytes is the size of notes with the roots of their indexes, and their place in the database's index.
	notesBytes = 64 * wordBytes
	// poolMemberBytes is the size of a member in the index that PICK derives from a set or sorted set.
	poolMemberBytes = 8 * wordBytes
)

// structureBytes estimates what a Meter adds to entry.memory, whose result is a reply and so cannot change:
// indexes, and what else o keeps that takes no walk to measure.
func (o *object) structureBytes() (bytes int64) {
	if o.notes != nil {
		bytes += notesBytes
	}
	if o.valueIndex() != nil {
		bytes += int64(o.self.Len()) * indexedBytes
	}
	switch c := o.self.(type) {
	case *pagedString:
		bytes += int64(objectBytes + c.replaced)
	case *Set, *ZSet:
		if o.memberIndex() != nil {
			bytes += int64(c.Len()) * poolMemberBytes
		}
	}
	return bytes
}
