package storage

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"os"
	"time"

	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

// openBolt verifies and opens a raft-boltdb file, creating it if needed.
func openBolt(path string, o bbolt.Options) (*boltdb.BoltStore, error) {
	if !Exists(path) {
		if err := createBolt(path); err != nil {
			return nil, fmt.Errorf("%s cannot be created: %w", path, ExplainDiskFull(path, err))
		}
	}
	if err := checkBolt(path); err != nil {
		return nil, err
	}
	o.Timeout = 1 * time.Second
	store, err := boltdb.New(boltdb.Options{Path: path, BoltOptions: &o})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, ExplainDiskFull(path, err))
	}
	return store, nil
}

// createBolt creates an empty bbolt file atomically. A partial file left by a crash or a
// failed fsync would look like corruption.
func createBolt(path string) error {
	return replaceFile(path, func(f *os.File) error {
		db, err := bbolt.Open(f.Name(), 0o600, nil)
		if err != nil {
			return err
		}
		return db.Close()
	})
}

// Offsets in a bbolt meta page. A file starts with two, which are written alternately.
const (
	boltMetaAt       = 16 // after the page header; the others are relative to this
	boltMetaRoot     = 16 // root page
	boltMetaFreelist = 32 // freelist page
	boltMetaEnd      = 40 // the number of pages
	boltMetaTx       = 48 // transaction ID
	boltMetaSum      = 56 // checksum of the preceding bytes
	boltMagic        = 0xED0CDAED
)

// checkBolt verifies both meta pages and the page allocation. With one corrupt meta page bbolt
// silently reverts the last transaction, which may have been a vote. A crash cannot tear one,
// because its contents fit in a sector.
func checkBolt(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	page := int64(os.Getpagesize())
	var first [boltMetaAt + boltMetaSum + 8]byte
	if _, err := f.ReadAt(first[:], 0); err != nil {
		return Damaged(path, "its meta pages are truncated")
	}
	if size := binary.NativeEndian.Uint32(first[boltMetaAt+8:]); validMeta(first[boltMetaAt:]) && size > 0 {
		page = int64(size)
	}
	var newest []byte
	for i := range int64(2) {
		var b [boltMetaSum + 8]byte
		if _, err := f.ReadAt(b[:], i*page+boltMetaAt); err != nil {
			return Damaged(path, "its meta pages are truncated")
		}
		if !validMeta(b[:]) {
			return Damaged(path, "the checksum of meta page %d does not match; the last change, such as a vote, may be lost", i)
		}
		if end := binary.NativeEndian.Uint64(b[boltMetaEnd:]); uint64(info.Size()) < end*uint64(page) {
			return Damaged(path, "it has %d bytes, expected %d", info.Size(), end*uint64(page))
		}
		if newest == nil || binary.NativeEndian.Uint64(b[boltMetaTx:]) > binary.NativeEndian.Uint64(newest[boltMetaTx:]) {
			newest = b[:]
		}
	}
	return checkPages(path, newest, uint64(page))
}

func validMeta(b []byte) bool {
	sum := fnv.New64a()
	_, _ = sum.Write(b[:boltMetaSum])
	return binary.NativeEndian.Uint32(b) == boltMagic && sum.Sum64() == binary.NativeEndian.Uint64(b[boltMetaSum:])
}
