package block

import (
	"bytes"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/store"
)

const (
	groupReadLine = "XREADGROUP GROUP g me BLOCK 0 STREAMS s >"
	firstEntry    = "@1 `2 $1 s *1 *2 $3 1-1 *2 $1 f $1 v"
)

// restart replaces the engine by one restored from its snapshot.
func (s *script) restart() {
	s.t.Helper()
	var buf bytes.Buffer
	frozen := s.engine.Freeze()
	defer frozen.Release()
	if _, err := frozen.WriteTo(&buf); err != nil {
		s.t.Fatal(err)
	}
	s.engine = newTestEngine()
	if err := s.engine.Restore(&buf); err != nil {
		s.t.Fatal(err)
	}
	s.engine.Observe(s.observe)
}

// Every command takes its data with the write, gives it back however its client goes,
// and delivers it after the key is deleted.
func TestEscrowOfEveryCommand(t *testing.T) {
	const push, list, zadd, zset = "RPUSH k x y z", "?LRANGE k 0 -1|?LRANGE l 0 -1", "ZADD k 1 x 2 y 3 z", "?ZRANGE k 0 -1"
	for _, c := range []struct{ command, write, read, taken, returned, reply string }{
		{"BLPOP j k 0", push, list, "[y z]; []", "[x y z]; []", "$1 k $1 x"},
		{"BRPOP k 0", push, list, "[x y]; []", "[x y z]; []", "$1 k $1 z"},
		{"BLMPOP 0 2 j k LEFT COUNT 2", push, list, "[z]; []", "[x y z]; []", "$1 x $1 y"},
		{"BLMPOP 0 1 k right", push, list, "[x y]; []", "[x y z]; []", "*1 $1 z"},
		{"BLMOVE k l LEFT RIGHT 0", push, list, "[y z]; [x]", "[x y z]; []", "$1 x"},
		{"BRPOPLPUSH k l 0", push, list, "[x y]; [z]", "[x y z]; []", "$1 z"},
		{"BRPOPLPUSH k k 0", push, list, "[z x y]; []", "[x y z]; []", "$1 z"},
		{"RESERVE k me PX 9 BLOCK 0", push, list, "[x y]; []", "[x y z]; []", "$1 z :1"},
		{"RESERVE k me PX 9 BLOCK 0 COUNT 2", push, list, "[x]; []", "[x y z]; []", "$1 y :1"},
		{"BZPOPMIN j k 0", zadd, zset, "[y z]", "[x y z]", "$1 x ,1"},
		{"BZPOPMAX k 0", zadd, zset, "[x y]", "[x y z]", "$1 z ,3"},
		{"BZMPOP 0 1 k MAX COUNT 2", zadd, zset, "[x]", "[x y z]", "$1 y ,2"},
		{groupReadLine, "XADD s 1-1 f v", "?XPENDING s g", "[1 1-1 1-1 me 1]", "[0 nil nil nil]", firstEntry},
	} {
		for _, departure := range []string{"a unwait", "a claim|a unwait|a unwait", "coordd.forget n1 0", "coordd.forget n1 2"} {
			t.Run(c.command+"/"+departure, func(t *testing.T) {
				s, read := newScript(t), strings.Split(c.read, "|")
				s.expect("a waits; ask a", "XGROUP CREATE s g $ MKSTREAM", "a wait "+c.command, c.write)
				s.expect(c.taken, read...)
				s.restart()
				s.run(strings.Split(departure, "|")...)
				s.expect(c.returned, read...)
				s.expect("ask b", "b rejoin "+c.command, "DEL k l s")
				s.restart()
				if got := s.run("b claim", "b claim"); strings.Count(got, "b gets") != 1 || !strings.HasSuffix(got, c.reply) {
					t.Errorf("got %q, want one reply that ends in %q", got, c.reply)
				}
				s.checkEmpty()
			})
		}
	}
}

func TestEscrowOfEveryWrite(t *testing.T) {
	dump := newScript(t)
	dump.run("RPUSH l x")
	payload := parseReply(string(dump.engine.Apply(9, logTime, encodeLines("DUMP l"))[0])).Str
	for name, write := range map[string][][]byte{
		"RENAME":  encodeLines("RENAME l k"),
		"COPY":    encodeLines("COPY l k"),
		"SORT":    encodeLines("SORT l ALPHA STORE k"),
		"LMOVE":   encodeLines("LMOVE l k LEFT LEFT"),
		"SWAPDB":  encodeLines("COPY l k DB 1", "SWAPDB 0 1"),
		"MOVE":    append(encodeLines("COPY l k DB 1"), core.EncodeCommand(nil, 1, []string{"MOVE", "k", "0"})),
		"RESTORE": {core.EncodeCommand(nil, 0, []string{"RESTORE", "k", "0", payload})},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			s.run("RPUSH l x", "a wait BLPOP k 0")
			s.index++
			s.engine.Apply(s.index, logTime, append(write, encodeLines("DEL k")...))
			s.expect("a gets *2 $1 k $1 x", "a claim")
		})
	}
}

func encodeLines(lines ...string) (cmds [][]byte) {
	for _, line := range lines {
		cmds = append(cmds, core.EncodeCommand(nil, 0, strings.Fields(line)))
	}
	return cmds
}

var escrowCases = map[string][][2]string{
	"delivery is in order": {
		{"a wait BLPOP k 0|b wait BLPOP k 0|RPUSH k x y z|b claim", "a waits; b waits; ask a; ask b"},
		{"c wait BLPOP k 0|?LLEN k", "c waits; [0]"},
		{"a claim", "a gets *2 $1 k $1 x; b gets *2 $1 k $1 y; c gets *2 $1 k $1 z"},
	},
	"later waiters move up": {
		{"a wait BLPOP k 0|b wait BLPOP k 0|RPUSH k x y z|b claim", "a waits; b waits; ask a; ask b"},
		{"a unwait|?LRANGE k 0 -1", "ask b; a *1 nil; [y z]"},
		{"coordd.claim n1 1 2 3", ""}, // answers the first question
		{"b claim", "b gets *2 $1 k $1 x"},
	},
	"the key that is written first serves": {
		{"a wait BLPOP k l 0|RPUSH l y|RPUSH k x|a claim", "a waits; ask a; a gets *2 $1 l $1 y"},
	},
	"a chain of moves unwinds": {
		{"a wait BLMOVE k l LEFT LEFT 0|b wait BLMOVE l m LEFT LEFT 0", "a waits; b waits"},
		{"RPUSH k x|b claim|?LRANGE m 0 -1", "ask a; ask b; [x]"},
		{"a unwait|?EXISTS l m|?LRANGE k 0 -1", "a *1 nil; [0]; [x]"},
		{"RPUSH l y|b claim", "ask b; b gets $1 y"},
	},
	"a circle of moves": {
		{"a wait BRPOPLPUSH k l 0|b wait BRPOPLPUSH l k 0", "a waits; b waits"},
		{"RPUSH k x|?LRANGE k 0 -1|b claim|a claim", "ask a; ask b; [x]; a gets $1 x; b gets $1 x"},
	},
	"a moved element that was taken does not return": {
		{"a wait BLMOVE k l LEFT LEFT 0|RPUSH k x|?LPOP l", "a waits; ask a; [x]"},
		{"a unwait|?EXISTS k l", "a gets $1 x; a *1 $7 $1 x; [0]"},
	},
	"an error takes nothing": {
		{"SET l v|a wait BRPOPLPUSH k l 0|b wait BLPOP k 0", "a waits; b waits"},
		{"RPUSH k x", "a gets -WRONGTYPE Operation against a key holding the wrong kind of value; ask b"},
		{"c wait BLMPOP 0 1 k UP COUNT 1", "c -ERR syntax error"},
	},
	"an expired element does not return": {
		{"a wait BLPOP k 0|b wait BLPOP k 0|RPUSH l x|PEXPIRE l 50|RENAME l k", "a waits; b waits; ask a"},
		{"+99|a unwait|b unwait|?EXISTS k", "a gets *2 $1 k $1 x; a *1 $18 *2 $1 k $1 x; b *1 nil; [0]"},
	},
	"a later waiter gets what was pushed after DEL": {
		{"a wait BLPOP k 0|b wait BLPOP k 0|RPUSH k x|DEL k|RPUSH k y", "a waits; b waits; ask a; ask b"},
		{"coordd.forget n1 2|?LRANGE k 0 -1", "a gets *2 $1 k $1 x; [y]"},
	},
	"deadlines return": {
		{"a wait BZPOPMIN k 0|ZADD l 1 m|PEXPIREMEMBER l m 50|PEXPIRE l 500|RENAME l k", "a waits; ask a"},
		{"a unwait|?PTTL k|+99|?ZCARD k", "a *1 nil; [500]; [0]"},
	},
	"a newer score stays": {
		{"a wait BZPOPMIN k 0|ZADD k 1 m|ZADD k 2 m|a unwait|?ZCOUNT k 2 2", "a waits; ask a; a *1 nil; [1]"},
	},
	"nothing returns after a flush": {
		{"a wait BLPOP k 0|b wait BLPOP k 0|RPUSH k x y|FLUSHALL|b claim", "a waits; b waits; ask a; ask b"},
		{"a unwait|?DBSIZE", "a gets *2 $1 k $1 x; b gets *2 $1 k $1 y; a *1 $18 *2 $1 k $1 x; [0]"},
	},
	"an element follows its database": {
		{"a wait BLPOP k 0|b wait BLPOP k 0|RPUSH k x y|SWAPDB 0 1|b claim", "a waits; b waits; ask a; ask b"},
		{"a unwait|SWAPDB 0 1|?LRANGE k 0 -1", "b gets *2 $1 k $1 y; a *1 nil; [x]"},
	},
	"a timeout waits for earlier escrows only": {
		{"a wait BLPOP k 0|b wait BLPOP k 0|c wait BLPOP k 0|RPUSH k x", "a waits; b waits; c waits; ask a"},
		{"a late|c late", "a *1 +WAIT; c *1 +WAIT"},
		{"RPUSH k y|a claim|c late", "ask b; a gets *2 $1 k $1 x; c *1 nil"},
	},
	"a reservation starts on delivery": {
		{"a wait RESERVE k me PX 50 BLOCK 0|RPUSH k x|+5000|?LLEN k", "a waits; ask a; [0]"},
		{"a claim|+40|?LLEN k|+20|?LLEN k", "a gets *3 :2 $1 x :1; [0]; [1]"},
		{"b rejoin RESERVE k me PX 50 BLOCK 0|b unwait|?RESERVE k me PX 50", "ask b; b *1 nil; [7 x 2]"},
	},
	"a group that has read on is not rewound": {
		{"XGROUP CREATE s g $ MKSTREAM|a wait " + groupReadLine, "a waits"},
		{"XADD s 1-1 f v|XADD s 2-1 f v|XREADGROUP GROUP g you STREAMS s >", "ask a"},
		{"coordd.forget n1 2|?XPENDING s g", "a gets " + firstEntry + "; [2 1-1 2-1 me 1 you 1]"},
	},
	"a deleted stream is an error at once": {
		{"XGROUP CREATE s g $ MKSTREAM|a wait " + groupReadLine, "a waits"},
		{"DEL s", "a gets -NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option"},
	},
}

func TestEscrow(t *testing.T) {
	for name, steps := range escrowCases {
		t.Run(name, func(t *testing.T) { newScript(t).play(steps) })
	}
}

func TestAJobThatReturnsFromEscrowKeepsItsID(t *testing.T) {
	for _, command := range []string{
		"BLPOP k 0", "BRPOP k 0", "BLMPOP 0 1 k LEFT COUNT 2", "BLMPOP 0 1 k RIGHT COUNT 9", "BLMOVE k l LEFT RIGHT 0", "BRPOPLPUSH k l 0",
		"RESERVE k me PX 9 BLOCK 0 COUNT 2",
	} {
		s := newScript(t)
		s.run("QUEUEPUSHNX m first x", "QUEUEPUSHNX m second y", "QUEUEPUSHNX m third z", "a wait "+command, "RENAME m k")
		s.restart()
		s.run("a unwait")
		s.engine.Inspect(0, func(tx *store.Tx) {
			l, _ := tx.List("k")
			for i, id := range []string{"third", "second", "first"} {
				if !strings.Contains(l.TagAt(i), id) {
					t.Errorf("%s: element %d has the tag %q", command, i, l.TagAt(i))
				}
			}
		})
	}
}

// An undo from before the raise has no permit.
func TestEscrowAcrossTheRaiseToVersion9(t *testing.T) {
	s := newScript(t)
	s.engine.SetFeatureVersion(features.V8)
	s.run("a wait BLPOP k 0", "b wait BLPOP k 0", "RPUSH k x")
	s.engine.SetFeatureVersion(features.V9)
	s.run("RPUSH k y", "coordd.forget n1 2")
	s.expect("[x y]", "?LRANGE k 0 -1")
	s.checkEmpty()
}

func TestEscrowEventsAndVersions(t *testing.T) {
	s := newScript(t)
	s.engine.Listen(core.ListEvents | core.GenericEvents)
	version := func() (v uint64) {
		s.engine.Inspect(0, func(tx *store.Tx) { v = tx.WatchVersion("l") })
		return v
	}
	s.run("a wait BRPOPLPUSH k l 0")
	before := version()
	s.expect("rpush k; lpush l; rpop k; del k; ask a", "RPUSH k x")
	moved := version()
	s.expect("a gets $1 x", "a claim")
	if moved == before || version() != moved {
		t.Errorf("versions %d, %d, %d: want a change at the push only", before, moved, version())
	}
	s.expect("lrem l; del l; rpush k; a *1 nil", "a unwait")
}

// Clients that were asked, had answered or only waited keep their order.
func TestRaiseWithBlockedClients(t *testing.T) {
	for first, want := range map[string]string{"a claim": "ask a; ask b", "d wait BLPOP k 0": "ask a; ask b; d waits"} {
		s := newScriptV1(t)
		s.run("a wait BLPOP k 0", "b wait BLPOP k 0", "c wait BLPOP k 0")
		s.expect("ask a,b; [2]", "RPUSH k x y", "b claim", "?LLEN k")
		s.engine.SetFeatureVersion(features.V2)
		s.play([][2]string{
			{first, want},
			{"RPUSH k z|DEL k|c claim|b claim", "ask c"},
			{"a claim", "a gets *2 $1 k $1 x; b gets *2 $1 k $1 y; c gets *2 $1 k $1 z"},
		})
	}
}
