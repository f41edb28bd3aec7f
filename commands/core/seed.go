package core

// Seed makes the seed of command i of an entry. Neighbours must get streams
// that have nothing in common, so both numbers go through the finalizer of
// splitmix64 (Steele, Lea, Flood 2014).
func Seed(index, i uint64) uint64 {
	return SplitMix64(SplitMix64(index) + i)
}

// SplitMix64 is one step of the splitmix64 generator, used as an integer hash.
func SplitMix64(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
