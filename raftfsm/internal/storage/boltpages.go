package storage

import (
	"encoding/binary"
	"os"
)

// The layout of a bbolt page.
const (
	boltPageHeader   = 16 // bytes
	boltPageFlags    = 8
	boltPageCount    = 10 // of elements
	boltPageOverflow = 12 // number of overflow pages

	boltBranch   = 0x01
	boltLeaf     = 0x02
	boltFreelist = 0x10

	boltElement    = 16 // size of an element header
	boltIsBucket   = 0x01
	boltNoFreelist = ^uint64(0) // the freelist is not stored

	boltBucketHeader = 16 // precedes an inline bucket's page
)

// boltPages walks the pages of a bbolt file.
type boltPages struct {
	path string
	file []byte
	size uint64   // of a page
	end  uint64   // number of pages
	use  []string // of each page, once that is known
}

// checkPages verifies that every page is either in the tree or on the freelist. bbolt trusts
// the freelist, so a corrupt one makes it overwrite live data. Files without a stored freelist
// are skipped: bbolt rebuilds it on open.
func checkPages(path string, meta []byte, size uint64) error {
	list := binary.NativeEndian.Uint64(meta[boltMetaFreelist:])
	if list == boltNoFreelist {
		return nil
	}
	return CatchPanic(path, func() error {
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		end := binary.NativeEndian.Uint64(meta[boltMetaEnd:])
		p := boltPages{path: path, file: b, size: size, end: end, use: make([]string, end)}
		p.use[0], p.use[1] = "a meta page", "a meta page"
		if err := p.tree(binary.NativeEndian.Uint64(meta[boltMetaRoot:])); err != nil {
			return err
		}
		if err := p.free(list); err != nil {
			return err
		}
		for id, use := range p.use {
			if use == "" {
				return Damaged(path, "page %d is neither in use nor on the freelist", id)
			}
		}
		return nil
	})
}

func (p *boltPages) uint32At(at uint64) uint64 {
	return uint64(binary.NativeEndian.Uint32(p.file[at:]))
}
func (p *boltPages) uint64At(at uint64) uint64 { return binary.NativeEndian.Uint64(p.file[at:]) }

// take marks a page and its overflow pages as used, and returns its type and element count.
func (p *boltPages) take(id uint64, use string) (kind, count uint64, err error) {
	at := id * p.size
	if itself := p.uint64At(at); itself != id {
		return 0, 0, Damaged(p.path, "page %d has the header of page %d", id, itself)
	}
	for i := id; i <= id+p.uint32At(at+boltPageOverflow); i++ {
		if p.use[i] != "" {
			return 0, 0, Damaged(p.path, "page %d is %s and %s", i, p.use[i], use)
		}
		p.use[i] = use
	}
	kind = uint64(binary.NativeEndian.Uint16(p.file[at+boltPageFlags:]))
	return kind, uint64(binary.NativeEndian.Uint16(p.file[at+boltPageCount:])), nil
}

// tree walks the subtree at a page.
func (p *boltPages) tree(id uint64) error {
	kind, count, err := p.take(id, "in use")
	if err != nil {
		return err
	}
	if kind != boltBranch && kind != boltLeaf {
		return Damaged(p.path, "page %d has an unknown type", id)
	}
	_, err = p.elements(id, id*p.size, kind, count)
	return err
}

// elements walks the elements of a page, which may be inline, and their subtrees. It checks
// that keys and values are contiguous, as bbolt writes them, and returns where they end.
func (p *boltPages) elements(id, page, kind, count uint64) (end uint64, err error) {
	end = page + boltPageHeader + count*boltElement
	for i := range count {
		at := page + boltPageHeader + i*boltElement
		where, key, value, below := p.uint32At(at), p.uint32At(at+4), uint64(0), uint64(0)
		if kind == boltBranch {
			below = p.uint64At(at + 8)
		} else {
			where, key, value = p.uint32At(at+4), p.uint32At(at+8), p.uint32At(at+12)
		}
		if at+where != end {
			return 0, Damaged(p.path, "element %d of page %d does not begin where the one before ends", i, id)
		}
		end += key + value
		if kind == boltLeaf && p.uint32At(at)&boltIsBucket != 0 {
			if below, err = p.bucket(id, end-value, end); err != nil {
				return 0, err
			}
		}
		if below == 0 {
			continue
		}
		if err := p.tree(below); err != nil {
			return 0, err
		}
	}
	return end, nil
}

// bucket checks a bucket value and returns its root page, or 0 if it is inline.
func (p *boltPages) bucket(id, begin, end uint64) (root uint64, err error) {
	inner := begin + boltBucketHeader
	last := inner
	if root = p.uint64At(begin); root == 0 {
		last, err = p.elements(id, inner, boltLeaf, uint64(binary.NativeEndian.Uint16(p.file[inner+boltPageCount:])))
	}
	if err == nil && last != end {
		err = Damaged(p.path, "a bucket in page %d has %d bytes, expected %d", id, end-begin, last-begin)
	}
	return root, err
}

// free walks the freelist.
func (p *boltPages) free(list uint64) error {
	kind, count, err := p.take(list, "the freelist")
	if err != nil {
		return err
	}
	if kind != boltFreelist {
		return Damaged(p.path, "page %d is not the freelist", list)
	}
	at := list*p.size + boltPageHeader
	if count == 0xFFFF { // the real count precedes the list
		count, at = p.uint64At(at), at+8
	}
	for i := range count {
		id := p.uint64At(at + 8*i)
		if id >= p.end || p.use[id] != "" {
			return Damaged(p.path, "its freelist contains page %d, which is not free", id)
		}
		p.use[id] = "free"
	}
	return nil
}
