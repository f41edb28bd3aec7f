package bitmaps

// compareBits is combineBits for DIFF, DIFF1, ANDOR and ONE.
func compareBits(name, key string, sources []bitSource, size int) []byte {
	if name == "ONE" {
		return bitsInOne(key, sources, size)
	}
	first, others := sources[0], sources[1:]
	if first.times > 1 {
		others = sources
	}
	text := combineBits("OR", key, others, size)
	result := text[len(key):]
	join := map[string]bitJoin{"DIFF": onlyNext, "DIFF1": onlyResult, "ANDOR": and}[name]
	join.add(result, first.v)
	if name != "DIFF1" {
		clear(result[len(first.v):])
	}
	return text
}

// bitsInOne returns a key followed by the bits that are set in exactly one source.
func bitsInOne(key string, sources []bitSource, size int) []byte {
	text := make([]byte, len(key)+size)
	once, seen := text[copy(text, key):], make([]byte, size)
	for _, src := range sources {
		for range min(src.times, 2) {
			for i := range len(src.v) {
				b := src.v[i]
				once[i] = once[i]&^b | b&^seen[i]
				seen[i] |= b
			}
		}
	}
	return text
}
