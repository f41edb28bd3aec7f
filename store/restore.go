package store

import (
	"io"
	"math"

	"coordd/internal/features"
	"coordd/store/stream"
)

// ReadFrom replaces the whole state by a snapshot made by Frozen.WriteTo and
// returns the bytes read. It checks header, version, order and checksum; on
// error, which wraps codec.ErrBadSnapshot, the store stays as it was. It reads nothing
// behind the snapshot's end if r has ReadByte, as a *bufio.Reader has; else it
// may. Writer only, between entries.
func (s *Store) ReadFrom(r io.Reader) (int64, error) {
	d := newDecoder(r)
	loaded := New(s.slotOf)
	loaded.decodeHead(d)
	loaded.decodeDatabases(d, func(*database, *entry) bool { return true })
	d.Trailer()
	if d.Err != nil {
		return d.N, d.Err
	}
	s.head, s.made, s.mine = loaded.head, loaded.made, loaded.mine
	s.slots, s.mineBySlot = loaded.slots, loaded.mineBySlot
	s.nextOffsets = s.head.offsets
	s.access.loaded = s.head
	s.cases.drop()
	for i := range s.dbs {
		s.dbs[i] = loaded.dbs[i]
	}
	s.loadWindows()
	s.loadStop()
	s.deadlinesChanged()
	return d.N, nil
}

func (s *Store) decodeHead(d *decoder) {
	d.Demand(string(d.Bytes(uint64(len(snapshotMagic)))) == snapshotMagic, "not a snapshot of coordd")
	d.version = d.Uint()
	d.Demand(1 <= d.version && d.version <= snapshotVersion, "unknown version")
	s.head = head{index: d.Uint(), now: d.Int(), changes: d.Uint(), tokens: d.Uint(), feature: features.V1}
	if d.version > 2 {
		s.made.decode(d, &s.mine, s.head.changes)
	}
	if d.version > featureV1Snapshot {
		feature := d.Uint()
		d.Demand(features.V2 <= feature && feature <= features.Latest, "unknown feature version")
		s.head.feature = int(feature)
		s.head.offsets[LeaseClock], s.head.offsets[WallClock] = d.Int(), d.Int()
	}
}

// entryFilter selects the entries of a snapshot that are loaded.
type entryFilter func(db *database, e *entry) bool

// decodeDatabases verifies all databases and loads the entries that keep selects.
func (s *Store) decodeDatabases(d *decoder, keep entryFilter) {
	next := s.decodeInto(&s.dbs, d, keep)
	if next == slotSection && d.version > featureV1Snapshot {
		d.partial.Omit = nil // the log may still edit the keys of a slot that is arriving
		s.decodeSlots(d, keep)
		next = d.Uint()
	}
	d.Demand(next == noMore, "databases out of order")
}

// decodeInto reads databases while their numbers rise, and returns the number that follows.
func (s *Store) decodeInto(dbs *[allDatabases]database, d *decoder, keep entryFilter) uint64 {
	for least := uint64(1); ; {
		n := d.Uint()
		if n < least || n > allDatabases {
			return n
		}
		least = n + 1
		dbs[n-1].decode(d, s, keep)
	}
}

func (db *database) decode(d *decoder, s *Store, keep entryFilter) {
	var lastPos uint64
	var last string
	for first := true; d.Err == nil; first = false {
		kind := Type(d.Byte())
		if kind == noMore {
			d.Demand(!first, "database without keys")
			return
		}
		e := decodeEntry(d, kind)
		if d.Err != nil {
			return
		}
		pos := s.positionIn(db.number, e.Name())
		inOrder := first || pos > lastPos || pos == lastPos && e.Name() > last
		d.Demand(inOrder, "keys out of order")
		d.Demand(e.version <= s.head.changes, "version out of range")
		lastPos, last = pos, e.Name()
		if keep(db, &e) && !d.partial.omits(db.number, &e) {
			db.insert(pos, e)
		}
	}
}

func decodeEntry(d *decoder, kind Type) entry {
	keyLen := d.Uint()
	d.Demand(keyLen <= math.MaxUint32, "key too long")
	d.Bytes(keyLen) // stays in the decoder, where a string's value joins it
	e := entry{keyLen: uint32(keyLen), deadline: d.Int()}
	if e.deadline != 0 && d.version > featureV1Snapshot {
		e.setAbsolute(d.Bool())
	}
	e.version = d.Uint()
	if kind == StringType {
		d.More(d.Uint())
		e.text = d.Text()
		return e
	}
	e.text = d.Text()
	switch kind {
	case ListType:
		e.obj = decodeList(d)
	case SetType:
		e.obj = decodeSet(d)
	case HashType:
		e.obj = decodeHash(d)
	case ZSetType:
		e.obj = decodeZSet(d)
	case StreamType:
		e.obj = decodeStream(d)
	case windowedStream:
		e.obj = decodeStream(d)
		e.obj.self.(*Stream).window = stream.DecodeWindow(&d.Decoder)
	case LockType:
		e.obj = decodeLock(d, &e)
	default:
		d.Demand(false, "unknown type")
	}
	return e
}
