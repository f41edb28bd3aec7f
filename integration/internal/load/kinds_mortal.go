package load

import (
	"math/rand/v2"

	"coordd/resp"
)

// mortalLife is how long a mortal register lives, ms.
const mortalLife = "150"

// mortal is the state of a register that may go by itself.
type mortal struct {
	value string // "" when the key does not exist
	dies  bool
}

// MortalRegisters are strings of which some go by themselves. When, no clock is
// asked: once somebody has seen that one is gone, nobody sees it again (promise P5),
// and one without a deadline stays.
func MortalRegisters() Kind {
	return linearizable("mortal register", "GET EXISTS", mortal{}, func(state any, args []string, out outcome) (bool, any) {
		m := state.(mortal)
		switch args[0] {
		case "SET":
			return out.is(resp.OK), mortal{args[2], len(args) > 3}
		case "GET":
			if m.value != "" && out.is(resp.Bulk(m.value)) {
				return true, m
			}
			return (m.value == "" || m.dies) && out.is(resp.Null), mortal{}
		case "EXISTS":
			if m.value != "" && out.is(resp.Int(1)) {
				return true, m
			}
			return (m.value == "" || m.dies) && out.is(resp.Int(0)), mortal{}
		case "DEL":
			return m.value != "" && out.is(resp.Int(1)) || (m.value == "" || m.dies) && out.is(resp.Int(0)), mortal{}
		}
		panic(args[0])
	}, func(r *rand.Rand, key, _, unique string) []string {
		switch n := r.IntN(20); {
		case n < 3:
			return []string{"SET", key, unique, "PX", mortalLife}
		case n < 4:
			return []string{"SET", key, unique}
		case n < 5:
			return []string{"DEL", key}
		case n < 8:
			return []string{"EXISTS", key}
		}
		return []string{"GET", key}
	})
}
