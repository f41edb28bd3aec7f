package hll

// Dense registers begin at the lowest bits of a byte and go on in the next.

func denseAt[S string | []byte](r S, register int) byte {
	at, shift := register*valueBits/8, uint(register*valueBits%8)
	v := uint(r[at]) >> shift
	if shift > 8-valueBits {
		v |= uint(r[at+1]) << (8 - shift)
	}
	return byte(v & (1<<valueBits - 1))
}

// unpack returns the four registers in three bytes.
func unpack(x, y, z byte) (a, b, c, d byte) {
	const mask = 1<<valueBits - 1
	return x & mask, (x>>6 | y<<2) & mask, (y>>4 | z<<4) & mask, z >> 2
}

func (m *Max) mergeDense(r string) {
	for v := m.values[:]; len(r) >= 3 && len(v) >= 4; r, v = r[3:], v[4:] {
		a, b, c, d := unpack(r[0], r[1], r[2])
		v[0], v[1], v[2], v[3] = higher(v[0], a), higher(v[1], b), higher(v[2], c), higher(v[3], d)
	}
}

func (m *Max) raiseDense(r []byte) {
	for v := m.values[:]; len(r) >= 3 && len(v) >= 4; r, v = r[3:], v[4:] {
		a, b, c, d := unpack(r[0], r[1], r[2])
		a, b, c, d = higher(v[0], a), higher(v[1], b), higher(v[2], c), higher(v[3], d)
		r[0], r[1], r[2] = a|b<<6, b>>2|c<<4, c>>4|d<<2
	}
}

// higher is max without a branch: amd64 has no conditional move for bytes.
func higher(a, b byte) byte { return byte(max(uint32(a), uint32(b))) }

func (h *histogram) addDense(r string) {
	var lanes [4]histogram // equal neighbours would otherwise wait for one counter
	for ; len(r) >= 3; r = r[3:] {
		a, b, c, d := unpack(r[0], r[1], r[2])
		lanes[0][a]++
		lanes[1][b]++
		lanes[2][c]++
		lanes[3][d]++
	}
	for value := range h {
		h[value] += lanes[0][value] + lanes[1][value] + lanes[2][value] + lanes[3][value]
	}
}

func setDense(r []byte, register int, value byte) {
	at, shift := register*valueBits/8, uint(register*valueBits%8)
	bits, mask := uint(value)<<shift, uint(1<<valueBits-1)<<shift
	r[at] = r[at]&^byte(mask) | byte(bits)
	if shift > 8-valueBits {
		r[at+1] = r[at+1]&^byte(mask>>8) | byte(bits>>8)
	}
}
