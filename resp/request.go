package resp

import "github.com/tidwall/redcon"

// parse records the complete requests at the start of b, and returns their number and size.
// It stops at one that is partial, inline, empty, malformed or over a limit. The scanner takes
// that one, and has Redis's error text for it.
func (p *pipeline) parse(b []byte, limits *Limits, authenticated bool) (requests, size int) {
	// ReadNextCommand indexes out of range on a negative or overflowing length.
	defer func() { _ = recover() }()

	maxArgs, maxBytes := limits.MaxArgs, limits.MaxBulk
	if !authenticated {
		maxArgs, maxBytes = min(maxArgs, limits.UnauthMaxArgs), min(maxBytes, limits.UnauthMaxBulk)
	}
	args := make([][]byte, 0, 32) // on the stack
	for len(b) > 0 && b[0] == '*' {
		var rest []byte
		_, args, _, rest, _ = redcon.ReadNextCommand(b, args) // no args unless it is complete and valid
		sizes, shortest := append(p.sizes, len(args)), headLength(len(args))
		for _, arg := range args {
			sizes = append(sizes, len(arg))
			shortest += headLength(len(arg)) + len(arg) + len("\r\n")
		}
		// Unlike Redis, redcon accepts a sign or leading zeros. Either makes a request longer.
		n := len(b) - len(rest)
		if len(args) == 0 || len(args) > maxArgs || n > maxBytes || n != shortest {
			break
		}
		p.sizes, b = sizes, rest
		requests++
		size += n
	}
	return requests, size
}
