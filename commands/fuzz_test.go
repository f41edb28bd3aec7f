package commands_test

import (
	"bytes"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
	"coordd/store"
)

// aWord is how long an argument of FuzzApply may be, and aLine how many there
// may be in a command: more of either finds nothing but the end of memory.
const (
	aWord = 200
	aLine = 40
)

// Whatever clients write, every node applies it alike, and none stops: what a
// handler does not survive would end all nodes, at each start. A line is a
// command, its words are parted by blanks.
func FuzzApply(f *testing.F) {
	for _, seed := range []string{
		"SET a 1\nAPPEND a x\nSETRANGE a 5 y\nBITFIELD a SET i8 #1 -1 GET u63 0\nBITCOUNT a 0 -1 BIT",
		"RPUSH l a b c\nLINSERT l BEFORE b x\nLPOS l a RANK -1 COUNT 0\nLMOVE l m LEFT RIGHT\nSORT l BY nosort GET # STORE d",
		"ZADD z 1 a 2 b +inf c\nZRANGE z (1 +inf BYSCORE LIMIT 0 -1 WITHSCORES\nZUNIONSTORE u 2 z z WEIGHTS 1 -inf",
		"XADD s 1-1 f v\nXGROUP CREATE s g 0\nXREADGROUP GROUP g c COUNT 1 STREAMS s >\nXAUTOCLAIM s g c 0 0\nXTRIM s MINID ~ 9",
		"HSET h f v\nEXPIREMEMBER h f 10\nHINCRBYFLOAT h n 1e308\nHRANDFIELD h -5 WITHVALUES",
		"GEOADD g 13.36 38.11 p\nGEOSEARCH g FROMLONLAT 13 38 BYBOX 400 400 km ASC COUNT 1 ANY\nGEOHASH g p",
		"CL.THROTTLE t 2 7 60\nCL.THROTTLE t 9 3000 1 2\nPERSIST t\nSET t gcra:1/2 PX 5\nCL.THROTTLE t 0 1 1 0",
		"PFADD p a b\nPFCOUNT p q\nSET q HYLL\nPFMERGE r p q\nPFDEBUG DECODE p",
		"LOCK l me 1000 PERMITS 2\nLOCK l you 1000 WAIT 5\nFENCE l 1 SET a 2\nUNLOCK l me\nLOCKINFO l",
		"SADD p a b\nPICK p LEAST PX 5\nPICK p HASH x BOUND 110\nPICKMARK p a DOWN PX 5\nPICKINFO p\nPICKDONE p 1",
		"RPUSH q a\nRESERVE q w PX 10 COUNT 2 MAXTRIES 1\nNACK q 1 DELAY 5\nEXTEND q 1 PX 5\nACK q 1\nQUEUEINFO q",
		"SCHEDULE q a DELAY 5 EVERY 3 ID j\nSCHEDULE q b AT 1\nSCHEDULESCAN q 0\nQUEUEINFO q\nUNSCHEDULE q j",
		"COPY a b DB 3\nMOVE a 1\nSWAPDB 0 1\nOBJECT ENCODING a\nDUMP a\nRESTORE b 0 x\nSCAN 0 MATCH * COUNT 1 TYPE string",
		"coordd.exec 1 0 a 5 0 3 SET a 1\ncoordd.by me SET a 1\ncoordd.full coordd.by me INCR a\nFENCE n 1 FENCE n 1 DEL a",
	} {
		f.Add([]byte(seed))
	}
	table := commands.NewTable(commands.DataGroups()...)
	f.Fuzz(func(t *testing.T, text []byte) {
		var cmds [][]byte
		for line := range bytes.Lines(text) {
			words := strings.Fields(string(line))
			if len(words) == 0 || len(words) > aLine {
				continue
			}
			for i, w := range words {
				words[i] = w[:min(len(w), aWord)]
			}
			if isLarge(words) {
				continue
			}
			cmds = append(cmds, commands.EncodeCommand(nil, 0, words))
		}
		one, other := commands.NewEngine(table, store.New(enginetest.Slot)), commands.NewEngine(table, store.New(enginetest.Slot))
		const now = 1_720_000_000_000
		for i, cmd := range cmds {
			e := [][]byte{cmd}
			if !bytes.Equal(one.Apply(uint64(i+1), now+int64(i), e)[0], other.Apply(uint64(i+1), now+int64(i), e)[0]) {
				t.Fatalf("two nodes answer differently to %q", cmd)
			}
		}
		if a, b := one.Hash(), other.Hash(); a != b {
			t.Fatalf("two nodes have states %x and %x", a, b)
		}
		one.Apply(uint64(len(cmds)+1), now+1<<40, nil) // all that is due goes
		var snapshot bytes.Buffer
		frozen := one.Freeze()
		defer frozen.Release()
		if _, err := frozen.WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		if err := other.Restore(&snapshot); err != nil {
			t.Fatalf("what was written cannot be read: %v", err)
		}
		if a, b := one.Hash(), other.Hash(); a != b {
			t.Fatalf("after a snapshot the states are %x and %x", a, b)
		}
	})
}

// isLarge tells whether a command may make a value that is large on purpose,
// which is lawful and slow.
func isLarge(words []string) bool {
	sizes, large := false, false
	for _, w := range words {
		switch strings.ToLower(w) {
		case "setbit", "setrange", "bitfield":
			sizes = true
		}
		const digits = 6
		large = large || len(strings.TrimLeft(w, "#-+0")) > digits && strings.ContainsAny(w, "0123456789")
	}
	return sizes && large
}
