package packed

// ListpackHeader is the size of an empty listpack in Redis.
const ListpackHeader = 7

// ListpackLen is the size of an element in a listpack of Redis: a head, the bytes or the
// integer, and the length once more for walking back.
func ListpackLen(v string) int {
	n := len(v)
	if i, ok := ParseInt(v); ok {
		n = ListpackIntLen(i)
	} else if n < 1<<6 {
		n++
	} else if n < 1<<12 {
		n += 2
	} else {
		n += 5
	}
	back := 1
	for rest := n >> 7; rest > 0; rest >>= 7 {
		back++
	}
	return n + back
}

// ListpackIntLen is the size of an integer in a listpack of Redis, without the length for walking back.
func ListpackIntLen(i int64) int {
	switch {
	case 0 <= i && i < 1<<7:
		return 1
	case -1<<12 <= i && i < 1<<12:
		return 2
	case -1<<15 <= i && i < 1<<15:
		return 3
	case -1<<23 <= i && i < 1<<23:
		return 4
	case -1<<31 <= i && i < 1<<31:
		return 5
	}
	return 9
}
