package store

import "strconv"

// A packed set is in intForm or listForm. These methods charge nothing.

func (s *Set) hasPacked(m string) bool {
	if s.form == listForm {
		return s.packed.Strings().Index(m) >= 0
	}
	v, isInt := parseInt(m)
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
		s.packed.Strings().Each(0, s.packed.Len(), f)
		return
	}
	s.packed.Ints().Each(func(v int64) bool { return f(strconv.FormatInt(v, 10)) })
}

// addPacked accepts any set. Unless it is done, the set is unpacked afterwards.
func (s *Set) addPacked(m string) (added, done bool) {
	if !s.editsPacked(len(m)) {
		return false, false
	}
	if s.hasPacked(m) {
		return false, true
	}
	switch v, isInt := parseInt(m); {
	case s.form == intForm && isInt:
		s.packed, _ = s.packed.Ints().Add(v)
	case s.form == listForm && s.Len() < listMax && len(m) <= listWordMax:
		s.packed = s.packed.Strings().Insert(s.Len(), m)
	default: // it changes its form
		s.unpack()
		return false, false
	}
	return true, true
}

func (s *Set) removePacked(m string) (removed bool) {
	if s.form == intForm {
		if v, isInt := parseInt(m); isInt {
			s.packed, removed = s.packed.Ints().Remove(v)
		}
		return removed
	}
	i := s.packed.Strings().Index(m)
	if i >= 0 {
		s.packed, _ = s.packed.Strings().Remove(i)
	}
	return i >= 0
}
