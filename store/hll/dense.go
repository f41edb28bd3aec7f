package hll

import "encoding/binary"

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

// raiseDense makes each register at least as high as that of another. It compares the eight registers in six bytes at once.
func raiseDense(r []byte, other string) {
	const highBits = 0x820820820820 // of each register
	for len(r) >= 6 && len(other) >= 6 {
		a := uint64(binary.LittleEndian.Uint32(r)) | uint64(binary.LittleEndian.Uint16(r[4:]))<<32
		b := uint64(binary.LittleEndian.Uint32([]byte(other[:4]))) | uint64(binary.LittleEndian.Uint16([]byte(other[4:6])))<<32
		lowBitsWin := (a | highBits) - b&^highBits // no borrow leaves a register
		wins := (a&^b | lowBitsWin&^(a^b)) & highBits
		higher := b ^ (a^b)&(wins<<1-wins>>(valueBits-1))
		binary.LittleEndian.PutUint32(r, uint32(higher))
		binary.LittleEndian.PutUint16(r[4:], uint16(higher>>32))
		r, other = r[6:], other[6:]
	}
}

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
