package hll

import (
	"encoding/binary"
	"unsafe"
)

// denseRegisters begin at the lowest bits of a byte and go on in the next.
type denseRegisters [denseSize - headerSize]byte

// registersOf returns those of a dense HyperLogLog, which must not be changed.
func registersOf(v string) *denseRegisters {
	return (*denseRegisters)(unsafe.Slice(unsafe.StringData(v), len(v))[headerSize:])
}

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

// raiseDense makes each register at least as high as that of another. Fifteen bytes are two words of ten registers.
func raiseDense(r, other *denseRegisters) {
	const step, lowWord = 15, 1<<60 - 1
	at := 0
	for ; at <= len(r)-step; at += step {
		x, y := r[at:at+step:at+step], other[at:at+step:at+step]
		low := higher(binary.LittleEndian.Uint64(x), binary.LittleEndian.Uint64(y)) & lowWord
		high := higher(binary.LittleEndian.Uint64(x[7:])>>4, binary.LittleEndian.Uint64(y[7:])>>4)
		binary.LittleEndian.PutUint64(x, low)
		binary.LittleEndian.PutUint64(x[7:], high<<4|low>>56)
	}
	for register := at * 8 / valueBits; register < registers; register++ {
		setDense(r[:], register, max(denseAt(r[:], register), denseAt(other[:], register)))
	}
}

// higher compares the ten registers in the low bits of two words, all at once.
func higher(a, b uint64) uint64 {
	const highBits = 0x820820820820820         // of each register
	lowBitsWin := (a | highBits) - b&^highBits // no borrow leaves a register
	wins := (a&^b | lowBitsWin&^(a^b)) & highBits
	return b ^ (a^b)&(wins<<1-wins>>(valueBits-1))
}

func (h *histogram) addDense(all *denseRegisters) {
	var lanes [4]histogram // equal neighbours would otherwise wait for one counter
	for r := all[:]; len(r) >= 3; r = r[3:] {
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
