package bitmaps

// compareBits computes DIFF, DIFF1, ANDOR or ONE of strings that are at most size long.
func compareBits(name string, sources []bitSource, size int) []byte {
	if name == "ONE" {
		return bitsInOne(sources, size)
	}
	first, others := sources[0], sources[1:]
	if first.times > 1 {
		others = sources
	}
	result := combineBits("OR", others, size)
	join := map[string]bitJoin{"DIFF": onlyNext, "DIFF1": onlyResult, "ANDOR": and}[name]
	join.add(result[:len(first.v)], first.v)
	if name != "DIFF1" {
		clear(result[len(first.v):])
	}
	return result
}

// bitsInOne returns the bits that are set in exactly one source.
func bitsInOne(sources []bitSource, size int) []byte {
	once, seen := make([]byte, size), make([]byte, size)
	for _, src := range sources {
		for range min(src.times, 2) {
			for i := range len(src.v) {
				b := src.v[i]
				once[i] = once[i]&^b | b&^seen[i]
				seen[i] |= b
			}
		}
	}
	return once
}
