package store

import (
	"strconv"

	"coordd/store/internal/packed"
)

// A packed set is in intForm or listForm. These methods charge nothing.

func (s *Set) hasPacked(m string) bool {
	if s.form == listForm {
		return s.packed.Strings().Has(m)
	}
	v, isInt := packed.ParseInt(m)
	return isInt && s.packed.Ints().Has(v)
}

func (s *Set) packedAt(i int) string {
	if s.form == listForm {
		return s.packed.Strings().At(i)
	}
	return strconv.FormatInt(s.packed.Ints().At(i), 10)
}

func (s *Set) eachPacked(f func(m string) bool) {
	if s.form == listForm {
		s.packed.Strings().Each(f)
		return
	}
	s.packed.Ints().Each(func(v int64) bool { return f(strconv.FormatInt(v, 10)) })
}

// addPacked accepts any set. Unless it is done, the set is unpacked afterwards.
func (s *Set) addPacked(m string) (added, done bool) {
	if !s.isPacked() {
		return false, false
	}
	if s.hasPacked(m) {
		return false, true
	}
	switch v, isInt := packed.ParseInt(m); {
	case s.form == intForm && isInt && s.Len() < intsMax && s.packed.Fits(s.packed.Ints().GrowthFor(v), packed.MaxBytes):
		s.packed = s.packed.Ints().Add(v)
	case s.form == listForm && s.Len() < listMax && len(m) <= listWordMax && s.packed.Fits(len(m), packed.MaxBytes):
		s.packed = s.packed.Strings().Append(m)
	default: // it changes its form, or has a very long key
		s.unpack()
		return false, false
	}
	return true, true
}

func (s *Set) removePacked(m string) (removed bool) {
	if s.form == intForm {
		if v, isInt := packed.ParseInt(m); isInt {
			s.packed, removed = s.packed.Ints().Remove(v)
		}
		return removed
	}
	s.packed, removed = s.packed.Strings().Remove(m)
	return removed
}
