package machine_test

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/commands/script"
	"coordd/commands/script/lua"
	blockstate "coordd/commands/state/block"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/internal/logcmd"
)

// The limits of a fuzzed command. More would only find the end of memory.
const (
	maxArgBytes = 200
	maxArgs     = 40
)

// FuzzApply checks that replicas agree on any commands, and that none panics: that would stop every node, at
// each start. A line is a client's command, a log command, or a step of fuzzNode.encode.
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
		"EVAL return(redis.call('incr',KEYS[1])) 1 a\ncoordd.as u +eval n 1 EVAL return(redis.pcall('time')) 0\nSCRIPT LOAD return(1)",
		"LEASE GRANT 50\nLEASE DO 1 SET a 1\nLOCK l me 90\n@wait LEASE DO 1 LOCK l you 0 WAIT 9\nLEASE INFO 1\nLEASE REVOKE 1",
		"@wait BLMOVE q r LEFT RIGHT 0\n@wait BLPOP r 0\nRPUSH q a b\n@claim 2\n@unwait 1\n@late 2\n@heard 2\ncoordd.forget n 0",
		"coordd.changes-watch paa\nSET a 1 PX 2\nHSET ab f v\ncoordd.changes-limits 1 200\nDEL a ab\n@once 1 INCR a\n@once 1 INCR a",
		"@wait BLPOP q 0\n@hold q a\nSET a 1\ncoordd.renew LOCK a me 9\n@decide q a RPUSH q x\n@hold a b\n@finish a b DEL a\n@drop q a",
		"coordd.subscribers n 1 1 cnews 2 pn* 1\nPUBLISH news x\nPUBSUB NUMSUB news\ncoordd.evict 0 allkeys 0 a\ncoordd.acl.put 0 u on",
	} {
		f.Add([]byte(seed))
	}
	m := machine.Standalone(1)
	f.Fuzz(func(t *testing.T, text []byte) {
		cmds := fuzzCommands(m.Table(), text)
		one, other := m.NewEngine(m.NewStore(0)), m.NewEngine(m.NewStore(0))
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
		one.Apply(uint64(len(cmds)+1), now+1<<40, nil) // all that is due expires
		var snapshot bytes.Buffer
		frozen := one.Freeze()
		defer frozen.Release()
		if _, err := frozen.WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		if err := other.Restore(&snapshot); err != nil {
			t.Fatalf("the snapshot cannot be restored: %v", err)
		}
		if a, b := one.Hash(), other.Hash(); a != b {
			t.Fatalf("after a snapshot the states are %x and %x", a, b)
		}
	})
}

// fuzzCommands returns the log commands for the lines of a text.
func fuzzCommands(table *commands.Table, text []byte) [][]byte {
	cmds := [][]byte{core.EncodeCommand(nil, 0, script.SetLimits(lua.Limits{Steps: 100_000, Bytes: 1 << 20}))}
	node := fuzzNode{table: table, self: blockstate.Node{Origin: "n", Start: 1}}
	for line := range bytes.Lines(text) {
		args := strings.Fields(string(line))
		for i, arg := range args {
			args[i] = arg[:min(len(arg), maxArgBytes)]
		}
		if len(args) == 0 || len(args) > maxArgs || isLarge(args) || slices.ContainsFunc(args, needsEncoder) {
			continue
		}
		if args = node.encode(args); args != nil {
			cmds = append(cmds, core.EncodeCommand(nil, 0, args))
		}
	}
	return cmds
}

// needsEncoder finds the log commands whose arguments apply trusts, since only a node's encoders make them.
func needsEncoder(arg string) bool {
	name := strings.ToLower(arg)
	trusted := []string{
		logcmd.Once, logcmd.Untried, logcmd.Wait, logcmd.Rejoin, logcmd.Position, logcmd.Enter, logcmd.AfterHold, logcmd.Probe,
		logcmd.Move, logcmd.ScriptLimits, logcmd.LeaseAs, logcmd.LeaseAsView,
	}
	return slices.Contains(trusted, name) || strings.HasPrefix(name, "coordd.txn-")
}

// fuzzNode sends those commands as a node does.
type fuzzNode struct {
	table   *commands.Table
	self    blockstate.Node
	clients uint64
}

// encode returns the log command for a line, or nil.
func (n *fuzzNode) encode(args []string) []string {
	step, rest := args[0], args[1:]
	if !strings.HasPrefix(step, "@") || len(rest) == 0 {
		return args
	}
	number, _ := strconv.ParseUint(rest[0], 10, 8)
	switch step {
	case "@wait":
		return n.wait(rest)
	case "@claim":
		return n.self.Claim([]blockstate.Claim{{Client: number, Index: math.MaxUint64}})
	case "@late":
		return n.self.Late(number)
	case "@unwait":
		return n.self.Unwait(number)
	case "@heard":
		return n.self.Heard(number)
	case "@once":
		request := commands.OnceRequest{Session: "s", Seq: number + 1}
		return commands.Request{Once: request.Encode(), Command: rest[1:]}.Encode()
	}
	return transactionStep(step, rest)
}

func (n *fuzzNode) wait(command []string) []string {
	outer, _ := n.table.Resolve(command)
	inner := commands.DecodeRequest(command).Leased
	spec, _ := n.table.Resolve(inner)
	if outer == nil || spec == nil || spec.Data == nil || spec.Flags&core.Blocking == 0 {
		return nil
	}
	if _, waits := commands.BlockTimeout(spec, inner); !waits {
		return nil
	}
	n.clients++
	return n.self.Wait(n.clients, command)
}

// transactionStep takes two keys, which also identify the transaction, and then its part.
func transactionStep(step string, args []string) []string {
	if len(args) < 2 || args[0] == args[1] {
		return nil
	}
	id, keys, part := args[0]+" "+args[1], args[:2], args[2:]
	claim := &crossgroupstate.Claim{Terms: crossgroupstate.Terms{ID: id, Keys: keys, V4: true}}
	switch step {
	case "@hold":
		return crossgroupstate.Hold(claim)
	case "@decide":
		return crossgroupstate.Decide(claim, &crossgroupstate.Outcome{}, part)
	case "@finish":
		return crossgroupstate.Finish(id, false, part, 0)
	case "@drop":
		return crossgroupstate.Drop(id)
	}
	return nil
}

// isLarge reports whether a command may ask for a large value, which is valid but slow.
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
