package storage

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft-wal/metadb"
)

// Each bit flip in the freelist is either detected or harmless.
func TestEveryBitOfTheListOfFreePages(t *testing.T) {
	dir := t.TempDir()
	for vote := range uint64(8) {
		requireVote(t, dir, vote, vote+1)
	}
	path := StablePath(dir)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	meta := newestMeta(whole)
	list := int(binary.NativeEndian.Uint64(meta[boltMetaFreelist:])) * os.Getpagesize()
	size := boltPageHeader + 8*int(binary.NativeEndian.Uint16(whole[list+boltPageCount:]))
	refused := 0
	for bit := range 8 * size {
		b := append([]byte(nil), whole...)
		b[list+bit/8] ^= 1 << (bit % 8)
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		if checkBolt(path) != nil {
			refused++
			continue
		}
		requireVote(t, dir, 8, 9)
		requireVote(t, dir, 9, 10)
		if err := checkBolt(path); err != nil {
			t.Errorf("after the flip of bit %d of byte %d and two changes: %v", bit%8, bit/8, err)
		}
	}
	if refused < 8*size/2 {
		t.Errorf("%d of %d flips are noticed", refused, 8*size)
	}
}

// Each bit flip in the root page's offsets and sizes is detected.
func TestEveryBitOfTheFirstPage(t *testing.T) {
	dir := t.TempDir()
	log, err := openLog(dir, Config{Kind: "wal", Logger: hclog.NewNullLogger()})
	if err == nil {
		err = log.Close()
	}
	path := filepath.Join(dir, metadb.FileName)
	whole, readErr := os.ReadFile(path)
	if err != nil || readErr != nil {
		t.Fatal(err, readErr)
	}
	page := int(binary.NativeEndian.Uint64(newestMeta(whole)[boltMetaRoot:])) * os.Getpagesize()
	count := int(binary.NativeEndian.Uint16(whole[page+boltPageCount:]))
	if count != 2 {
		t.Fatalf("%d buckets", count)
	}
	for at := range count * boltElement {
		if at%boltElement < 4 { // what kind of element it is
			continue
		}
		for bit := range 8 {
			b := append([]byte(nil), whole...)
			b[page+boltPageHeader+at] ^= 1 << bit
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
			if checkBolt(path) == nil {
				t.Errorf("the flip of bit %d of byte %d is not noticed", bit, at)
			}
		}
	}
}

func newestMeta(b []byte) []byte {
	first, second := b[boltMetaAt:], b[os.Getpagesize()+boltMetaAt:]
	if binary.NativeEndian.Uint64(second[boltMetaTx:]) > binary.NativeEndian.Uint64(first[boltMetaTx:]) {
		return second
	}
	return first
}

// requireVote checks the stored vote term (0 if none) and replaces it.
func requireVote(t *testing.T, dir string, was, next uint64) {
	t.Helper()
	store, err := OpenStable(dir, false)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	s := store.Group(1, func(err error) { t.Error(err) })
	if got, err := s.GetUint64(keyVoteTerm); err != nil || got != was {
		t.Errorf("the vote is of term %d, %v, and was of %d", got, err, was)
	}
	if err := s.SetUint64(keyVoteTerm, next); err != nil {
		t.Error(err)
	}
}
