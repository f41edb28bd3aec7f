package upgrade

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/transcript"
	"coordd/integration/internal/differ"
)

var replayRounds = flag.Uint64("replay-rounds", 1, "rounds of random logs in TestReplay")

// replayLog is the input of testdata/replay.
type replayLog struct {
	Groups int  // that each apply every entry; 0 means 1
	Raised bool // the first half runs at the previous feature version
	// Ahead is a released feature version. At the one before it, the first half runs at Ahead. A group meets such
	// state when it receives slots from a group that was raised first.
	Ahead   int
	Entries []logEntry
}

type logEntry struct {
	Advance int64 // ms since the previous entry
	Budget  int   // unless 0, the command is in a batch with this memory budget, from feature version 3
	// Args is a command, or a step of testdata/replay/cluster.go. "%lease" is the last lease that was granted.
	Args []string
}

func allLogs(t *testing.T, root string) []replayLog {
	return slices.Concat(dataLogs(t, root), featureLogs(t, root), gateLogs())
}

// dataLogs returns the transcripts of the data commands, mutations of them, the differential tester's
// sequences and the workloads.
func dataLogs(t *testing.T, root string) (all []replayLog) {
	generator, err := differ.NewGenerator(commands.DataGroups())
	if err != nil {
		t.Fatal(err)
	}
	transcripts := transcriptLogs(t, root, "commands")
	logs := slices.Clone(transcripts)
	for _, newer := range []string{"DELEX k", "SET k v IFEQ w", "XREADGROUP GROUP g c BLOCK 1 CLAIM 1 STREAMS x >"} {
		logs = append(logs, []logEntry{{Args: strings.Fields("LOCK l me 1000")}, {Args: strings.Fields("FENCE l 1 " + newer)}})
	}
	for round := range *replayRounds {
		rng := rand.New(rand.NewPCG(round, 0))
		for _, entries := range transcripts {
			logs = append(logs, mutate(rng, entries))
		}
		for n := range uint64(100) {
			var entries []logEntry
			for _, step := range generator.Sequence(round, n).Steps {
				for _, args := range step.Commands {
					entries = append(entries, logEntry{Advance: 1, Args: args})
				}
			}
			logs = append(logs, entries)
		}
		for _, w := range workloads {
			logs = append(logs, w.log(rng, 6), w.log(rng, 135+40*int(round%4)))
		}
	}
	for _, entries := range logs {
		all = append(all, replayLog{Entries: slices.DeleteFunc(entries, makesHugeString)})
	}
	return all
}

// makesHugeString finds the entries that would make hashing the state slow.
func makesHugeString(e logEntry) bool {
	return slices.Contains([]string{"setrange", "setbit", "bitfield"}, strings.ToLower(e.Args[0])) &&
		slices.ContainsFunc(e.Args, func(arg string) bool {
			n, _ := strconv.ParseInt(strings.TrimPrefix(arg, "#"), 10, 64)
			return n > 1<<18 && n < 1<<32
		})
}

// transcriptLogs returns a log for each transcript of a package.
func transcriptLogs(t *testing.T, root, pkg string) (logs [][]logEntry) {
	paths, _ := filepath.Glob(filepath.Join(root, pkg, "testdata/*.txt"))
	if len(paths) == 0 {
		t.Fatal("no transcripts found")
	}
	for _, path := range paths {
		file, err := transcript.Parse(path)
		if err != nil {
			t.Fatal(err)
		}
		var entries []logEntry
		var advance int64
		for _, step := range file.Steps {
			if advance += step.Advance; step.Args != nil {
				entries, advance = append(entries, logEntry{Advance: advance, Args: step.Args}), 0
			}
		}
		logs = append(logs, entries)
	}
	return logs
}

// mutate inserts, replaces or removes an argument in about half of the entries.
func mutate(rng *rand.Rand, entries []logEntry) []logEntry {
	newOptions := strings.Fields("IFEQ IFDNE NOVALUES KEEPREF DELREF ACKED CLAIM COUNT DIFF ONE + IDLETIME FREQ")
	mutated := slices.Clone(entries)
	for i, e := range entries {
		words := oneOf(rng, entries).Args
		if rng.IntN(4) == 0 {
			words = newOptions
		}
		if at := 1 + rng.IntN(2*len(e.Args)); at <= len(e.Args) {
			added := []string{oneOf(rng, words)}[:min(1, rng.IntN(4))]
			mutated[i].Args = slices.Concat(e.Args[:at], added, e.Args[min(at+rng.IntN(2), len(e.Args)):])
		}
	}
	return mutated
}

func oneOf[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

// A workload fills keys, and then runs commands drawn from a list. In both, <9> is a number
// below 9, <x9> a string of up to 9 bytes, and <m> a number below the size of the keys.
type workload struct{ fill, commands string }

const poolCommands = `PICK p; PICK p; PICK p COUNT <5>; PICK p EXCLUDE 1 m<m>; PICK p RANDOM; PICK p HASH <99>; PICKINFO p;
	PICK p LEAST PX <900>; PICK p LEAST COUNT 3; PICK p HASH <9> BOUND 110 PX <300>; PICKDONE p <50> <200> <200>; MEMORY USAGE p;
	PICKMARK p m<m> DOWN PX <200>; PICKMARK p m<m> DOWN; PICKMARK p m<m> UP; EXPIREMEMBER p m<m> <200> ms; `

// workloads reach the forms that depend on a replica's history: indexes, pages and compact keys.
var workloads = []workload{
	{"ZADD p <5> m<m>", poolCommands + "ZADD p <9> m<m>; ZADD p <9>.<9>e<4> m<m>; ZINCRBY p 1 m<m>; ZREM p m<m>; ZREMRANGEBYRANK p <9> 3"},
	{"ZADD p 1 m<m>", poolCommands + "ZADD p 1e<30> m1; ZADD p 1 m1 1 m<m>; ZPOPMAX p; COPY p c REPLACE; PICK c LEAST; RENAME c p"},
	{"SADD p m<m>", poolCommands + "SADD p m<m> m<m> <m>; SREM p m<m>; SPOP p; SMOVE p c m<m>; SDIFF p c c; SDIFFSTORE d p c; ZDIFF 3 p c d"},
	{"APPEND s<2> <x60>", `APPEND s<2> <x900>; SETRANGE s<2> <20000> <x3000>; SETBIT s<2> <99999> <2>; GETBIT s<2> <99999>; GET s<2>;
		BITFIELD s<2> SET i<65> <99999> <999> OVERFLOW FAIL INCRBY u<9> <199999> <99> GET u8 <99999>; GETRANGE s<2> <9000> -<9000>;
		BITCOUNT s<2> <9000> -<9000> BIT; BITPOS s<2> <2> <9000>; RENAME s<3> s<3>; COPY s<3> s<3> REPLACE; MEMORY USAGE s<2>; DUMP s<2>;
		BITOP XOR s2 s0 s1; OBJECT ENCODING s<2>; PEXPIRE s<2> <900>; INCR s<2>; LPUSH s0 a; SET s<2> <x9000> GET; MOVE s2 1; SCAN 0 TYPE string`},
	{"PFADD h<2> <9999>", `PFADD h<3> <9999> <9999>; PFADD h<3> <9>; PFADD h<3>; PFDEBUG TODENSE h<3>; PFCOUNT h<3>; PFCOUNT h0 h1;
		PFMERGE h<3> h<3>; SETRANGE h2 <20> <x2>; SETRANGE h2 <13000> <x9>; DEL h2; GET h<3>`},
	{"LPUSH q <m>", `LPUSH q <m> <m>; RESERVE q w PX <900> MAXTRIES 2; RESERVE q w PX <3000> COUNT 2; ACK q <150>; NACK q <150>; QUEUEINFO q;
		NACK q <150> DELAY <500>; EXTEND q <150> PX <500>; SORT q LIMIT <9> <9> DESC; SORT q BY w* LIMIT <9> <9>; SORT q BY w* ALPHA LIMIT 0 <9>;
		SORT q BY nosort DESC LIMIT <9> <9>; SET w<m> <3>; LMOVE q q LEFT RIGHT; LINSERT q BEFORE <m> <m>; LREM q 1 <m>; DUMP q`},
	{"LPUSH q <3>", `LPUSH q <3> <3>; RESERVE q w PX <300> MAXTRIES 3 CONCURRENT BACK; RESERVE q w PX <3000> COUNT 9; NACK q <150> BACK ERROR <x900>;
		NACK q <150> DELAY <500> BACK; DEADLETTER q <150> ERROR e; EXTEND q <150> ALONE <300>; QUEUERETRY q DEAD COUNT <3>; RPOP q; FAILEDSCAN q 0;
		QUEUERETRY q DELAYED <150> <150>; QUEUEDISCARD q DEAD TICKET <150>; DEADSCAN q 0; QUEUESCAN 0 FULL; RESERVEDSCAN q 0 FULL`},
	{"SADD p m<m>", `SADD p m<9>; PEXPIREMEMBER p m<9> <200>; POOLDRAIN p m<9> REASON <x600>; POOLUNDRAIN p m<9>; POOLFAIL p m<9> e; POOLFORGET p m<9>;
		POOLCONVERT p; DEL p; PICK p; PICKINFO p FULL; POOLSCAN 0 FULL; LOCK l o<2> <300>; LOCKSCAN 0 FULL`},
	{"XADD x * f <x20>", `XADD x * f <x9>; XGROUP CREATE x g<2> 0; XREADGROUP GROUP g<2> c<3> COUNT <5> STREAMS x >; XINFO STREAM x FULL;
		XREADGROUP GROUP g0 c<3> CLAIM <99> COUNT 2 STREAMS x >; XAUTOCLAIM x g<2> c<3> <99> 0 COUNT 2; XTRIM x MAXLEN ~ <900>; DUMP x;
		XDEL x 1720000000000-<m>; XACK x g<2> 1720000000000-<m>; XPENDING x g<2> IDLE <99> - + 9; XINFO STREAM x; MEMORY USAGE x;
		XNACK x g0 FAIL IDS 1 1720000000000-<m>; XDELEX x DELREF IDS 1 1720000000000-<m>; XGROUP DELCONSUMER x g<2> c<9>`},
	{"SCHEDULE q <m> DELAY <4000> ID <m>", `SCHEDULE q <m> DELAY <300>; SCHEDULE q <9> DELAY <99> EVERY <500> ID <9>; UNSCHEDULE q <m>;
		SCHEDULESCAN q 0; RPOP q <9>; QUEUEINFO q; RENAME q r; COPY r q REPLACE; CL.THROTTLE t<2> <5> <9> 1; XADD x IDMP p<2> <20> * f v`},
	{"SCHEDULE q <m> CRON @hourly ID <m>", `SCHEDULE q <9> CRON @daily TZ Europe/Berlin ID <m> SKIPIFPENDING; SCHEDULESCAN q 0 WITHDUE; RPOP q <3>;
		SCHEDULE q <9> DELAY <99> EVERY <200> ID <9> SKIPIFPENDING; SCHEDULE q <9> CRON @hourly; UNSCHEDULE q <m>; RESERVE q w PX <300>;
		NACK q <50> DELAY <99>; QUEUEINFO q; COPY q r REPLACE; RENAME r q; CL.THROTTLE t <5> <9> 1 <3>; CL.THROTTLE t <5> <9> 1 -<3>`},
	{"HSET k<m> f v", `HSET k<9> <20> <x70>; SADD k<9> <20>; ZADD k<9> -<3> <20>; RPUSH k<9> <x400>; LOCK k<9> o<2> <300>; UNLOCK k<9> o<2>;
		LOCKINFO k<9>; PTTL k<9>; PEXPIRE k<9> <300>; PERSIST k<9>; RENAME k<m> k<9>; COPY k<9> k<m> REPLACE; DEL k<9>; MEMORY USAGE k<9>;
		EXPIREMEMBER k<9> <20> <99> ms; HPEXPIRE k<9> <99> FIELDS 1 f; DUMP k<9>; SWAPDB 0 1; MOVE k<9> 1; RANDOMKEY; SCAN 0; PICK k<9>; SET k<9> v`},
	{"LOCK l o<3> <3000> PERMITS 3", `LOCK l o<3> <3000> PERMITS 3; LOCK l o<3> <5000> TOKEN <6>; LOCK l o<3> <900> TOKEN <6> DETACH;
		coordd.renew LOCK l o<3> <5000> TOKEN <6>; UNLOCK l o<9> TOKEN <9>; LOCKINFO l; PTTL l`},
	{"ZADD z <999> m<m>", `ZADD z <999> m<m> <999> m<m>; ZREMRANGEBYRANK z <99> <20>; ZREMRANGEBYSCORE z <999> <200>; EXPIREMEMBER z m<m> <99> ms;
		MEMORY USAGE z; SCHEDULE q <m> DELAY <900>; SCHEDULESCAN q 0 SORTED`},
}

var placeholder = regexp.MustCompile(`<(m|x?\d+)>`)

// expand replaces the placeholders in a command, and splits it into arguments.
func expand(rng *rand.Rand, command string, size int) []string {
	return strings.Fields(placeholder.ReplaceAllStringFunc(command, func(p string) string {
		n, _ := strconv.Atoi(strings.Trim(p, "<x>"))
		switch p[1] {
		case 'x':
			return strings.Repeat(fmt.Sprint(rng.IntN(10)), 1+rng.IntN(n))
		case 'm':
			n = size
		}
		return fmt.Sprint(rng.IntN(n))
	}))
}

func (w workload) log(rng *rand.Rand, size int) (entries []logEntry) {
	for range 3 * size {
		entries = append(entries, logEntry{Args: expand(rng, w.fill, size)})
	}
	choices := strings.Split(w.commands, ";")
	for range 400 {
		entries = append(entries, logEntry{Advance: rng.Int64N(10), Args: expand(rng, oneOf(rng, choices), size)})
	}
	return entries
}
