package upgrade

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"coordd/commands/core"
)

// argumentMaker makes the arguments of a feature workload that are not plain words.
type argumentMaker struct {
	rng     *rand.Rand
	clients int // the last number that %new has given
}

func (m *argumentMaker) replace(arg string) string {
	switch arg {
	case "%empty":
		return ""
	case "%new":
		m.clients++
		return strconv.Itoa(m.clients)
	case "%recent":
		return strconv.Itoa(max(1, m.clients-m.rng.IntN(8)))
	case "%rules":
		return oneOf(m.rng, aclRules)
	case "%script":
		return oneOf(m.rng, scripts)
	case "%reply":
		return ":1\r\n"
	case "%once":
		return onceRequest(m.rng.IntN(12), m.rng.IntN(2))
	case "%cursor":
		return oneOf(m.rng, []string{pack(0), pack(0, m.rng.IntN(99), m.rng.IntN(99)), pack(1, 0, 1, 0, 0, 0, 1, 0, 0)})
	case "%order":
		return pack("sender", m.rng.IntN(3), 1, 5, 0, 0)
	case "%claim":
		return m.claim()
	case "%outcome":
		return pack(1, 0, []string{"SET", "k0", "v"}, "")
	case "%reservation":
		n := m.rng.IntN(2)
		return pack(fmt.Sprint("b", n), 0, 9, []string{fmt.Sprint("k", n), "q0"}, v4, "", 0, 0, 0, 1, 0, 0, 1)
	case "%pipeline":
		return string(core.EncodeCommand(core.EncodeCommand(nil, 0, []string{"INCR", "k0"}), 0, []string{"RPUSH", "q0", "a"}))
	case "%needs":
		return pack(1<<20, 4, int('k'), 0, oneOf(m.rng, []string{"k0", "q0"}), int('l'), 0, "1", int('c'), 0, "c0", int('g'), 0, "")
	case "%patch":
		const withUse = 1 << 48
		return pack(0, 0, withUse, 2, 0, 2, 0, 0, 0, 0) // one read
	case "%copy":
		const listOfA = "\x00\x00\x40\x06\x00\x00\x00\x00\x01\x02q0\x02\x01\b\x00\v\x00\x01a\x00"
		return oneOf(m.rng, []string{pack(int('k'), 0, "q0", listOfA, 0), pack(int('s'), 0, "0", "", 1, "script", "=return 1")})
	}
	return arg
}

var aclRules = []string{
	"on nopass ~* &* +@all",
	"on nopass ~k0 %R~k1 ~l0 resetchannels +@all -@dangerous",
	"on nopass ~k* ~l* &c0 -@all +@scripting +@read +ping +client|id +lock (~k1 +incr)",
	"on nopass ~* &* +@all -@connection -@write -config|get +select|1",
}

var scripts = []string{
	"return redis.call('incr', KEYS[1] or 'k0')",
	"redis.call('set', KEYS[1] or 'k0', math.random(99), 'px', 200) return redis.call('get', ARGV[1])",
	"return {redis.call('time'), redis.pcall('ping'), redis.pcall('publish', 'c0', 'x'), redis.pcall('dbsize')}",
	"redis.call('select', 1) redis.call('rpush', ARGV[1], 'a') error('failed')",
	"for i = 1, 100 do redis.call('append', ARGV[1], 'abc') end return redis.call('del', ARGV[1])",
	"#!lua flags=no-writes\nreturn redis.acl_check_cmd('set', ARGV[1], 'v')",
}

// onceRequest encodes request seq of one session.
func onceRequest(seq, waits int) string {
	return "8 bytes." + pack(1+seq, seq/4, 2*9+waits) + "{s}" + pack("user") + "session"
}

// The flags of a transaction's terms.
const (
	allKeys = 1 << iota
	v4
	readOnly
)

// claim encodes the argument of a hold step. The terms of a transaction follow from its ID.
func (m *argumentMaker) claim() string {
	n := m.rng.IntN(8)
	keys := strings.Fields([]string{"k0 q0", "k1 l0", "k0 k2", "q1 s", "k1 c0", "", "l1 q2", ""}[n])
	flags := []int{0, 0, v4, v4, v4 | readOnly, v4 | allKeys, v4, v4}[n]
	once, awaits := "", []string{}
	switch n {
	case 1, 3:
		once = onceRequest(20+n, 1)
	case 7:
		awaits = []string{core.HoldName("k0")}
	}
	claim := pack(fmt.Sprint("t", n), 0, 1+m.rng.IntN(9), keys, flags, once, awaits)
	if flags&v4 != 0 {
		claim += pack(0, 0)
	}
	const inTurn, ifFree = 0, 1
	claim += pack(oneOf(m.rng, []int{inTurn, inTurn, ifFree}), m.rng.IntN(50), 0, 1, 0, []string{"TYPE", "k0"})
	if flags&v4 != 0 {
		const stopsExpiry = 8
		options := m.rng.IntN(4)
		if flags&allKeys != 0 {
			options |= stopsExpiry * m.rng.IntN(2)
		}
		claim += pack(0, 0, options)
	}
	return claim
}

// pack encodes numbers as varints, and strings and lists of strings after their lengths.
func pack(fields ...any) string {
	var b []byte
	for _, field := range fields {
		switch field := field.(type) {
		case int:
			b = binary.AppendUvarint(b, uint64(field))
		case string:
			b = append(binary.AppendUvarint(b, uint64(len(field))), field...)
		case []string:
			b = binary.AppendUvarint(b, uint64(len(field)))
			for _, text := range field {
				b = append(b, pack(text)...)
			}
		}
	}
	return string(b)
}
