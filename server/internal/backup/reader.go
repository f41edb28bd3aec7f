package backup

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"

	"coordd/internal/features"
	"coordd/ring"
	"coordd/server/internal/shards"
	"coordd/store"
	"coordd/store/codec"
)

// Reader reads a backup in one pass: Next and Copy for each group, then Finish.
type Reader struct {
	Header   Header
	Ring     ring.Ring         // the slot map
	Registry map[string]string // not nil

	frames   *frameReader
	data     *bufio.Reader // decompressed
	snapshot *store.SnapshotReader
}

// NewReader reads the header of a backup that this binary can restore.
func NewReader(r io.Reader) (*Reader, error) {
	h, frames, err := readHeader(r)
	if err != nil {
		return nil, err
	}
	return newReader(h, frames)
}

func newReader(h Header, frames *frameReader) (*Reader, error) {
	if h.FeatureVersion > features.Latest {
		return nil, fmt.Errorf("%w: it has feature version %d, and this binary supports %d", ErrVersion, h.FeatureVersion, features.Latest)
	}
	if len(h.Groups) == 0 || len(h.Groups) > ring.MaxGroups {
		return nil, fmt.Errorf("%w: it lists %d groups", ErrCorrupt, len(h.Groups))
	}
	owners, err := h.slotMap()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	// With this concurrency the decoder has no goroutines and needs no Close.
	z, err := zstd.NewReader(frames, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(window), zstd.WithDecoderLowmem(false))
	if err != nil {
		return nil, err
	}
	reader := &Reader{Header: h, Ring: owners, Registry: map[string]string{}, frames: frames, data: bufio.NewReaderSize(z, 64<<10)}
	if h.Registry {
		line, err := reader.data.ReadBytes('\n')
		if err == nil && (json.Unmarshal(line, &reader.Registry) != nil || reader.Registry == nil) {
			err = errors.New("the users and settings cannot be decoded")
		}
		if err != nil {
			return nil, reader.explain(err)
		}
	}
	return reader, nil
}

// slotMap verifies that each slot belongs to one group.
func (h Header) slotMap() (ring.Ring, error) {
	var ranges []ring.Range
	for id, g := range shards.ByID(h.Groups) {
		if g.ID != id {
			return ring.Ring{}, fmt.Errorf("group %d is missing", id)
		}
		for _, slots := range g.Slots {
			ranges = append(ranges, ring.Range{From: slots[0], To: slots[1], Group: g.ID})
		}
	}
	slices.SortFunc(ranges, func(a, b ring.Range) int { return cmp.Compare(a.From, b.From) })
	if !h.Resharded && !slices.Equal(ranges, ring.New(len(h.Groups)).Ranges()) {
		return ring.Ring{}, errors.New("the slots do not match the number of groups")
	}
	return ring.FromRanges(ranges)
}

func readHeader(r io.Reader) (h Header, frames *frameReader, err error) {
	if frames, err = newFrameReader(r); err != nil {
		return h, nil, err
	}
	payload, err := frames.next()
	if err != nil && err != io.EOF {
		return h, nil, err
	}
	if err := json.Unmarshal(payload, &h); err != nil {
		return h, nil, fmt.Errorf("%w: header: %w", ErrCorrupt, err)
	}
	return h, frames, nil
}

// Next advances to the next group.
func (r *Reader) Next() (at store.Position, err error) {
	if r.snapshot, err = store.NewSnapshotReader(r.data, ring.SlotOf); err != nil {
		return at, r.explain(err)
	}
	return r.snapshot.Position(), nil
}

// CountBacklogs is store.SnapshotReader.CountBacklogs for the current group.
func (r *Reader) CountBacklogs(now int64) *store.Backlogs { return r.snapshot.CountBacklogs(now) }

// Copy is store.SnapshotReader.CopyTo for the current group.
func (r *Reader) Copy(w io.Writer, lastToken uint64) (*store.Store, error) {
	s, err := r.snapshot.CopyTo(w, lastToken)
	if errors.Is(err, codec.ErrBadSnapshot) {
		err = r.explain(err)
	}
	return s, err
}

// Finish verifies that the file ends after the last group.
func (r *Reader) Finish() error {
	if _, err := r.data.ReadByte(); err != io.EOF || r.frames.err != io.EOF {
		return r.explain(errors.New("data follows the last group"))
	}
	return nil
}

// explain prefers an error of the file to the decoding error that it caused.
func (r *Reader) explain(err error) error {
	if r.frames.err != nil && r.frames.err != io.EOF {
		return r.frames.err
	}
	return fmt.Errorf("%w: %w", ErrCorrupt, err)
}

// Check verifies a backup's checksums and decodes every key.
func Check(src io.Reader) (Header, error) {
	h, frames, err := readHeader(src)
	if err != nil {
		return Header{}, err
	}
	return h, checkContent(h, frames)
}

func checkContent(h Header, frames *frameReader) error {
	r, err := newReader(h, frames)
	if err != nil {
		return err
	}
	for range h.Groups {
		if _, err := r.Next(); err != nil {
			return err
		}
		if _, err := r.Copy(io.Discard, 0); err != nil {
			return err
		}
	}
	return r.Finish()
}

// Copy copies a backup and checks it. Of a newer feature
// version it verifies only the checksums and that the file is complete.
func Copy(w io.Writer, r io.Reader) (Header, error) {
	out := bufio.NewWriter(w)
	h, frames, err := readHeader(io.TeeReader(r, out))
	if err != nil {
		return h, err
	}
	if h.FeatureVersion > features.Latest {
		_, err = io.Copy(io.Discard, frames)
	} else {
		err = checkContent(h, frames)
	}
	if err != nil {
		return h, err
	}
	return h, out.Flush()
}
