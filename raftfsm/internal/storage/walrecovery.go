package storage

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"time"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// The layout of a raft-wal segment: a file header, then frames aligned to their header size.
const (
	walFileHeader  = 32
	walFrameHeader = 8 // type, three reserved bytes, then the length or a commit's CRC
)

// recoverSeal prepares a log whose last segment was being sealed when the process
// stopped, and returns the file system to open it on.
//
// raft-wal seals a segment when it is full or its end is truncated (ForceSeal). It first
// writes an index frame, and then records the next segment in its metadata. Version 0.4.2
// does not recover from a stop between the two: once it has seen an index frame, even a
// torn one, every append fails with "segment is sealed". So a complete seal gets its
// metadata here, and a torn one is hidden until the next append overwrites it.
func recoverSeal(dir string, files zeroFillFS, meta types.MetaStore) (types.VFS, error) {
	state, err := meta.Load(dir)
	if err != nil || len(state.Segments) == 0 {
		return files, err
	}
	tail := &state.Segments[len(state.Segments)-1]
	f, err := files.OpenWriter(dir, segment.FileName(*tail)) // syncs the seal before metadata refers to it
	if errors.Is(err, os.ErrNotExist) {
		return files, nil // raft-wal creates it
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	index, err := findIndexFrame(f)
	if err != nil || index == nil {
		return files, err
	}
	if complete, err := index.committed(f); err != nil || !complete {
		return tornSealFS{files, index.start}, err
	}
	tail.SealTime = time.Now()
	tail.IndexStart = uint64(index.start + walFrameHeader)
	tail.MaxIndex = tail.BaseIndex + index.entries - 1
	state.Segments = append(state.Segments, types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: tail.MaxIndex + 1, MinIndex: tail.MaxIndex + 1,
		Codec: tail.Codec, SizeLimit: tail.SizeLimit, CreateTime: tail.SealTime,
	})
	state.NextSegmentID++
	return files, meta.CommitState(state)
}

// indexFrame locates the frame that seals a segment.
type indexFrame struct {
	start, end int64  // file offsets
	batch      int64  // offset of the write that it is part of
	entries    uint64 // in the segment
}

// findIndexFrame returns nil if the segment's frames end without an index frame.
func findIndexFrame(f io.ReaderAt) (*indexFrame, error) {
	var found indexFrame
	var header frameHeader
	for at := int64(walFileHeader); ; at += header.frameSize() {
		if err := header.read(f, at); err != nil {
			return nil, err
		}
		switch header.kind() {
		case segment.FrameEntry:
			found.entries++
		case segment.FrameCommit:
			found.batch = at + header.frameSize()
		case segment.FrameIndex:
			found.start, found.end = at, at+header.frameSize()
			return &found, nil
		default:
			return nil, nil
		}
	}
}

// committed reports whether all of the write that holds the index frame is in the file.
func (x *indexFrame) committed(f io.ReaderAt) (bool, error) {
	var commit frameHeader
	if err := commit.read(f, x.end); err != nil || commit.kind() != segment.FrameCommit {
		return false, err
	}
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	_, err := io.Copy(sum, io.NewSectionReader(f, x.batch, x.end-x.batch))
	return sum.Sum32() == commit.lengthOrCRC(), err
}

type frameHeader [walFrameHeader]byte

// read treats the end of the file like the zeros that follow the last frame.
func (h *frameHeader) read(f io.ReaderAt, at int64) error {
	n, err := f.ReadAt(h[:], at)
	if n < len(h) {
		clear(h[:])
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func (h *frameHeader) kind() uint8 { return h[0] }

func (h *frameHeader) lengthOrCRC() uint32 { return binary.LittleEndian.Uint32(h[4:]) }

// frameSize includes the header and the padding.
func (h *frameHeader) frameSize() int64 {
	if h.kind() == segment.FrameCommit {
		return walFrameHeader
	}
	return walFrameHeader + (int64(h.lengthOrCRC())+walFrameHeader-1)&^(walFrameHeader-1)
}

// tornSealFS makes the last segment appear to end before its torn index frame, until the
// first write. The file is not cut: if verification finds that the cause is damage and
// not a crash, the operator still has every byte.
type tornSealFS struct {
	zeroFillFS
	end int64
}

// OpenWriter implements types.VFS; raft-wal calls it for the last segment only.
func (t tornSealFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	return t.openPrefix(dir, name, t.end)
}
