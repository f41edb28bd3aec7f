package migrate

import (
	"slices"

	"coordd/internal/rdb"
	"coordd/store"
)

const (
	// maxPieceBytes keeps log entries short and is the lowest proto-max-bulk-len.
	maxPieceBytes = 1 << 20
	// elementOverhead covers an element's length and its score or deadline.
	elementOverhead = 24

	maxElementBytes = 59 << 20 // a command has at most 60 MB
	maxStringBytes  = 512 << 20
	maxEntryStrings = 1<<20 - 3 // the arguments of XADD
)

// valueSize holds upper bounds on the encoded size of a value, in bytes.
type valueSize struct {
	total   int
	largest int // of the parts that cannot be split over commands
}

func (s *valueSize) add(n int) { s.total, s.largest = s.total+n, max(s.largest, n) }

func measure(v *rdb.Value) valueSize {
	size := valueSize{total: stringsSize(v.Text)}
	for element := range slices.Chunk(v.Elems, elementWidth(v)) {
		size.add(stringsSize(element...))
	}
	if v.Stream != nil {
		size.add(len(groupsPayload(v.Stream)))
		for _, e := range v.Stream.Entries {
			size.add(2*elementOverhead + stringsSize(e.Fields...))
		}
	}
	return size
}

// elementWidth returns how many strings of v.Elems belong together.
func elementWidth(v *rdb.Value) int {
	if v.Kind == rdb.Hash {
		return 2
	}
	return 1
}

func stringsSize(all ...string) (n int) {
	for _, s := range all {
		n += len(s) + elementOverhead
	}
	return n
}

// requestSize estimates what a command counts against request-max-memory.
func requestSize(args []string) (n int) {
	const argumentOverhead = 48
	for _, arg := range args {
		n += len(arg) + argumentOverhead
	}
	return n
}

func longestArgument(args []string) (n int) {
	for _, arg := range args {
		n = max(n, len(arg))
	}
	return n
}

// whyUnsupported names what the cluster cannot hold of a key, or returns "".
func (p *filePass) whyUnsupported(rec *rdb.Record, size valueSize) string {
	switch v := &rec.Value; {
	case rec.Type == rdb.UnsupportedRecord:
		return rec.Text
	case rec.DB >= store.Databases:
		return "database number above 15"
	case len(v.Text) > maxStringBytes:
		return "string over 512 MB"
	case len(rec.Key)+size.largest > maxElementBytes:
		return "key name, element or consumer group state over 59 MB"
	case v.Stream == nil:
	case v.Stream.Last.Less(v.Stream.Deleted) && !p.capacity.fitsWhole(v, size): // XSETID refuses it
		return "large stream whose last ID is below a deleted one"
	case slices.ContainsFunc(v.Stream.Entries, func(e rdb.Entry) bool { return len(e.Fields) > maxEntryStrings }):
		return "stream entry with over 524,286 fields"
	}
	return ""
}
