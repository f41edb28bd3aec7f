package load

import (
	"math/rand/v2"
	"strconv"

	"coordd/resp"
)

// Registers are strings. The state is the value, "" when the key does not exist.
func Registers() Kind {
	return linearizable("register", "GET", "", func(state any, args []string, out outcome) (bool, any) {
		old := state.(string)
		was := resp.Null
		if old != "" {
			was = resp.Bulk(old)
		}
		switch args[0] {
		case "GET":
			return out.is(was), old
		case "SET":
			return out.is(resp.OK), args[2]
		case "GETSET":
			return out.is(was), args[2]
		case "SETNX":
			if old == "" {
				return out.is(resp.Int(1)), args[2]
			}
			return out.is(resp.Int(0)), old
		case "DEL":
			return out.is(resp.Int(int64(min(len(old), 1)))), ""
		}
		panic(args[0])
	}, func(r *rand.Rand, key, _, unique string) []string {
		switch n := r.IntN(10); {
		case n < 5:
			return []string{"GET", key}
		case n < 7:
			return []string{"SET", key, unique}
		case n < 8:
			return []string{"GETSET", key, unique}
		case n < 9:
			return []string{"SETNX", key, unique}
		}
		return []string{"DEL", key}
	})
}

// Counters are numbers. The state is the value; 0 is a key that does not exist.
func Counters() Kind {
	return linearizable("counter", "GET", int64(0), func(state any, args []string, out outcome) (bool, any) {
		n := state.(int64)
		switch args[0] {
		case "INCR":
			return out.is(resp.Int(n + 1)), n + 1
		case "INCRBY":
			return out.is(resp.Int(n + 10)), n + 10
		case "GET":
			if n == 0 {
				return out.is(resp.Null), n
			}
			return out.is(resp.Bulk(strconv.FormatInt(n, 10))), n
		}
		panic(args[0])
	}, func(r *rand.Rand, key, _, _ string) []string {
		switch n := r.IntN(10); {
		case n < 5:
			return []string{"INCR", key}
		case n < 6:
			return []string{"INCRBY", key, "10"}
		}
		return []string{"GET", key}
	})
}
