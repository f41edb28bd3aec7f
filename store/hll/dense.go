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

// addDense counts dense registers, four in every three bytes.
func (h *histogram) addDense(r string) {
	const mask = 1<<valueBits - 1
	var lanes [4]histogram // equal neighbours would otherwise wait for one counter
	for ; len(r) >= 3; r = r[3:] {
		v := uint(r[0]) | uint(r[1])<<8 | uint(r[2])<<16
		lanes[0][v&mask]++
		lanes[1][v>>valueBits&mask]++
		lanes[2][v>>(2*valueBits)&mask]++
		lanes[3][v>>(3*valueBits)&mask]++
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
