package storage

import (
	"encoding/binary"
	"os"
)

// What bbolt keeps in the head of a page, and where.
const (
	boltPageHeader   = 16 // bytes
	boltPageFlags    = 8
	boltPageCount    = 10 // of elements
	boltPageOverflow = 12 // how many pages follow that belong to this one

	boltBranch   = 0x01
	boltLeaf     = 0x02
	boltFreelist = 0x10

	boltElement    = 16 // bytes of an element's description, behind the head
	boltIsBucket   = 0x01
	boltNoFreelist = ^uint64(0) // where the list of free pages would be: there is none

	boltBucketHeader = 16 // bytes before what a bucket holds itself
)

// boltPages goes through the pages of a bbolt file.
type boltPages struct {
	path string
	file []byte
	size uint64   // of a page
	end  uint64   // number of pages
	use  []string // of each page, once that is known
}

// checkPages says whether every page of a bbolt file is either part of its tree or on
// its list of free pages. bbolt itself believes the list, and would write the next
// change over what a broken one calls free. A file whose meta page says that there is
// no list is not looked at: bbolt makes one when it opens it.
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

// take marks a page, and those that belong to it, as in use, and returns its kind and
// the number of its elements.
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

// tree goes through the pages below one.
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

// elements goes through those of a page, which may lie within another, and through what is
// below them. bbolt writes their keys and values without a gap: what they say of their
// sizes must agree. It returns where the last one ends.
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

// bucket looks at the value of an element that is a bucket: the page that its tree begins
// with, which it returns, or 0 and all that it holds.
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

// free goes through the list of free pages.
func (p *boltPages) free(list uint64) error {
	kind, count, err := p.take(list, "the freelist")
	if err != nil {
		return err
	}
	if kind != boltFreelist {
		return Damaged(p.path, "page %d is not the freelist", list)
	}
	at := list*p.size + boltPageHeader
	if count == 0xFFFF { // then it stands before the list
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
