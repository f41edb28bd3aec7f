package slots

import "strings"

// Of returns the slot of key: the CRC16 of its HashTag, modulo Count. It allocates nothing.
func Of(key string) uint16 { return crc16(HashTag(key)) % Count }

// HashTag returns the text between the first "{" of key and the next "}", or the whole key if there is none.
func HashTag(key string) string {
	open := strings.IndexByte(key, '{')
	if open < 0 {
		return key
	}
	size := strings.IndexByte(key[open+1:], '}')
	if size <= 0 {
		return key
	}
	return key[open+1 : open+1+size]
}

// crcTable[n][b] is the CRC16 of byte b followed by n zero bytes. It is never written again.
var crcTable = makeCRCTable()

// polynomial is that of CRC-16/XMODEM (x^16 + x^12 + x^5 + 1), the variant that
// the Redis Cluster specification names: start 0, nothing reflected, no final xor.
const polynomial = 0x1021

func makeCRCTable() (table [4][256]uint16) {
	for i := range table[0] {
		crc := uint16(i) << 8
		for range 8 {
			carry := crc&0x8000 != 0
			crc <<= 1
			if carry {
				crc ^= polynomial
			}
		}
		table[0][i] = crc
	}
	for n := 1; n < len(table); n++ {
		for i, crc := range table[n-1] {
			table[n][i] = crc<<8 ^ table[0][crc>>8]
		}
	}
	return table
}

// crc16 takes four bytes at a time, whose table lookups do not wait for each other.
func crc16(s string) uint16 {
	var crc uint16
	for ; len(s) >= 4; s = s[4:] {
		crc = crcTable[3][byte(crc>>8)^s[0]] ^ crcTable[2][byte(crc)^s[1]] ^ crcTable[1][s[2]] ^ crcTable[0][s[3]]
	}
	for i := 0; i < len(s); i++ {
		crc = crc<<8 ^ crcTable[0][byte(crc>>8)^s[i]]
	}
	return crc
}
