package upgrade

import (
	"strconv"
	"strings"

	"coordd/internal/features"
)

// gateLogs reach the gates that random logs miss. TestEveryGateIsNoticed says which those are.
func gateLogs() []replayLog {
	return []replayLog{
		repeatedHourLog(), tableOrderLog(),
		// An item times out, and stays hidden because its list has another type.
		{Entries: entriesOf("LPUSH q a; RESERVE q w PX 100; SET q text; +200 QUEUEINFO q; DEL q; +60000 RESERVE q w PX 100")},
		// A queue's registration is reviewed, with items and then without.
		{Entries: entriesOf("LPUSH q a b; RESERVE q w PX 100; +1500000 QUEUESCAN 0; DEL q; +1500000 QUEUESCAN 0")},
		// A collection is packed only from feature version 7.
		{Entries: entriesOf("RPUSH l" + strings.Repeat(" element", 20) + "; MEMORY USAGE l")},
		// From feature version 8, lists have integers and blocks, and more sets are packed.
		{Entries: entriesOf("RPUSH short" + numbers(100) + "; MEMORY USAGE short; RPUSH long" + numbers(300) + "; MEMORY USAGE long")},
		{Entries: entriesOf("SADD s" + numbers(128) + "; MEMORY USAGE s; SADD s 0; MEMORY USAGE s; HSET h" + numbers(300) + "; MEMORY USAGE h")},
		{Entries: entriesOf("HSET job data " + strings.Repeat("x", 100) + "; MEMORY USAGE job")},
		// From feature version 8, a script that needs all groups runs again on copies.
		{Groups: 2, Entries: entriesOf("EVAL return(redis.call('dbsize')) 0")},
		// The options and totals of queues that feature version 8 adds.
		{Entries: entriesOf(`LPUSH q a b c; RESERVE q w PX 900 SUSPECTS; RESERVE q w PX 900 COUNT 3; NACK q 1 POSTPONE 5; EXTEND q 1 CONCURRENT 900;
			RESERVEDSCAN q 0 STATE reserved; QUEUEDISCARD q RESERVED 1; ACK q 2; NACK q 3 ERROR e; QUEUESCAN 0 FULL`)},
		// The usage in a syntax error has the options of the feature version.
		{Entries: entriesOf("SCHEDULESCAN q 0 x; SCHEDULESCAN q 0 FULL x")},
		// From feature version 8, a key that one command fills and empties is reported as deleted.
		{Entries: entriesOf("coordd.changes-watch kak1; HSETEX k1 PXAT 1 FIELDS 1 f v; coordd.changes-read kak1 %cursor 9 1")},
		// From feature version 8, a pool is declared, marks have causes, and DEL ends the records.
		{Entries: entriesOf(`SADD p a b; PICKMARK p a DOWN; PICKMARK p a DOWN REASON x; PICKINFO p FULL; PICKMARK p a UP; PICK p EXCLUDE 2 a b;
			PEXPIREMEMBER p a 5 LEASE 0; +9 POOLSCAN 0 FULL; POOLDRAIN p a; POOLSCAN 0 FULL; POOLUNDRAIN p a; DEL p; PICKINFO p FULL`)},
		{Entries: entriesOf("POOLFAIL p a x; SADD p b; POOLSCAN 0; PEXPIREMEMBER p b 5; +9 POOLSCAN 0 FULL; SADD c a; PEXPIREMEMBER c a 5; POOLSCAN 0 FULL")},
		// From feature version 8, a drained member is reported with weight 0.
		{Entries: entriesOf("coordd.changes-watch kak1; SADD k1 a; POOLDRAIN k1 a; coordd.changes-read kak1 %cursor 9 1")},
		// A view finds a command whatever its feature version.
		{Entries: entriesOf("SADD p a; @view PICKINFO p FULL")},
		// A script across groups has run at a higher version, and changed the parts of a key that are new in it.
		{Entries: []logEntry{{Args: []string{"coordd.txn-import", pack(int('k'), 0, "h", patchOfV7Parts, 0), "0"}}}},
		{Entries: []logEntry{{Args: []string{"coordd.txn-import", pack(int('k'), 0, "h", patchOfV9Parts, 0), "0"}}}},
		{Entries: []logEntry{{Args: []string{"coordd.txn-import", pack(int('k'), 0, "h", strings.Replace(patchOfV9Parts, "uh", "jh", 1), 0), "0"}}}},
		{Entries: []logEntry{{Args: []string{"coordd.txn-import", pack(int('k'), 0, "h", strings.Replace(patchOfV9Parts, "uh", "lh", 1), 0), "0"}}}},
		// The options and fields of queues that feature version 9 adds.
		{Entries: entriesOf(`QUEUEPUSH q a b c; RESERVE q w PX 900 CRASHES; RESERVE q w PX 900 WITHID; RESERVE q w PX 900; DEADLETTER q 1;
			QUEUEDISCARD q DEAD COUNT 1 FINISHED; QUEUEPAUSE q; QUEUEPAUSE q REASON x; QUEUESCAN 0 FULL; RESERVE q w x y; QUEUEDISCARD q x y`)},
		{Entries: entriesOf("QUEUEPUSH q a; QUEUEPAUSE q PX 900")},
		// From feature version 9, a renewal passes a hold on all keys.
		{Entries: []logEntry{
			{Args: strings.Fields("LOCK l a 900")}, {Args: []string{"coordd.txn-hold", claimOfAllKeys}}, {Args: strings.Fields("LOCK l a 900 TOKEN 1")},
		}},
		// From feature version 9, a lock with one holder gets its version before its fence record does.
		{Entries: entriesOf("LOCK l a 900; FENCE l 1 SET k v; UNLOCK l a; LOCK l a 900; @view coordd.version l")},
		// From feature version 9, nothing returns to a key that was removed.
		{Entries: entriesOf("coordd.wait n 1 1 BLPOP k 0; RPUSH k a; DEL k; coordd.unwait n 1 1; LLEN k")},
		// From feature version 9, a move runs on a full node, but creates no key beyond the headroom.
		{Entries: entriesOf("RPUSH k a b; coordd.full EVAL return(redis.call('rpoplpush','k','l')) 0; coordd.short 8 RPOPLPUSH k m")},
		// From feature version 9, a transaction is undone if a full node refuses its script.
		{Entries: entriesOf("SET k v; coordd.full coordd.exec 0 0 2 DEL k 0 3 EVAL redis.call('set','l',1) 0; GET k")},
		// Each half has six entries.
		{Ahead: features.V7, Entries: entriesOf(`LPUSH q a b c; RESERVE q w PX 900; NACK q 1; SADD p a b; POOLDRAIN p a; PICK p;
			RESERVE q w PX 900; RESERVE q w PX 900; DEL q; PICK p; PICK p; PICKINFO p`)},
	}
}

// numbers returns so many different arguments, each after a space.
func numbers(count int) (arguments string) {
	for i := range count {
		arguments += " " + strconv.Itoa(1_000_000+i)
	}
	return arguments
}

// claimOfAllKeys is the argument of a hold step; see argumentMaker.claim.
var claimOfAllKeys = pack("t", 0, 1, []string{}, v4|allKeys, "", []string{}, 0, 0, 0, 0, 0, 0, 0, 0, 0)

// patchOfV7Parts sets the hidden keys rh, dh, fh, oh and ah to empty strings.
const patchOfV7Parts = "\x00\x00\x80\x1f" +
	"\x05\x12\x00\x00\x00\x01\x02rh\x00" + "\x05\x12\x00\x00\x00\x02\x02dh\x00" + "\x05\x12\x00\x00\x00\x03\x02fh\x00" +
	"\x05\x12\x00\x00\x00\x04\x02oh\x00" + "\x05\x12\x00\x00\x00\x05\x02ah\x00" + "\x00"

// patchOfV9Parts does so with uh.
const patchOfV9Parts = "\x00\x00\x80\x20" + "\x05\x12\x00\x00\x00\x01\x02uh\x00" + "\x00"

// entriesOf splits commands at semicolons. One that begins with "+N" comes N ms after the previous.
func entriesOf(commands string) (entries []logEntry) {
	for command := range strings.SplitSeq(commands, ";") {
		e := logEntry{Args: strings.Fields(command)}
		if ms, waits := strings.CutPrefix(e.Args[0], "+"); waits {
			e.Advance, _ = strconv.ParseInt(ms, 10, 64)
			e.Args = e.Args[1:]
		}
		entries = append(entries, e)
	}
	return entries
}
