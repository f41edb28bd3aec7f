package commands_test

import (
	"math/rand/v2"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"coordd/commands/transcript"
	"coordd/internal/testing/redistest"
	"coordd/resp"
)

func TestTranscriptsAgainstCurrentServers(t *testing.T) {
	for name, server := range map[string]redistest.Server{"redis8": redistest.Redis8, "valkey9": redistest.Valkey9} {
		t.Run(name, func(t *testing.T) {
			player := transcript.NewTCP(redistest.Start(t, server))
			t.Cleanup(player.Close)
			for _, path := range transcript.Files(t, "testdata") {
				if parse(t, path).Server == name {
					transcript.Play(t, player, path, transcript.Rules{WallClock: true, Update: *update})
				}
			}
		})
	}
}

// workload describes random commands. In a template "(a|b)" is a choice, and a leading
// "?" allows the arguments after the key to be garbled. Deadlines are long past or far
// ahead, so no reply depends on timing.
type workload struct {
	name      string
	server    redistest.Server
	setup     []string
	templates []string
}

var placeholders = strings.NewReplacer(
	"$key", "(k|k|k|k|k|other|list)",
	"$fields", "FIELDS (1 (a|b|c)|2 (a|b) (b|c)|3 a b c)",
	"$ttl", "(||EXAT 410244480(0|1)|PXAT 410244480(0000|0001|1500)|PXAT (0|1|-1)|KEEPTTL|PERSIST)",
	"$if", "((IFEQ|IFNE) (v|w)|(IFDEQ|IFDNE) (f7042be43fb80714|0123456789abcdef))",
	"$int", "(0|1|-1|5|-7|9223372036854775807|-9223372036854775808)",
	"$float", "(0|0.1|-2.5|7|1e20|inf|-inf)",
	"$refs", "(|KEEPREF|DELREF|ACKED|ACKED)",
	"$ids", "IDS (1 1-(0|1|2|3|4|5)|3 1-(0|1|2|3) 1-(3|4|5|6) 1-(2|7|8|9))",
)

func streamSetup(entries int) []string {
	return append(slices.Repeat([]string{"XADD k 1-* f $large"}, entries), "XGROUP CREATE k g 0", "XGROUP CREATE k h (0|1-4|$)")
}

var workloads = []workload{
	{"hashes", redistest.Redis8, nil, []string{
		"HSET $key a 1 (b|c) 2", "HINCRBY k (a|b) 1", "HDEL k (a|b)", "HMGET k a b c", "COPY k other REPLACE",
		"?(HEXPIREAT $key (0|4102444800|4102444801)|HPEXPIREAT $key (1|4102444800000|4102444800001)) (|NX|XX|GT|LT) $fields",
		"?(HEXPIRETIME|HPEXPIRETIME|HPERSIST|HGETDEL) $key $fields", "HPEXPIRETIME $key FIELDS 3 a b c",
		"?HGETEX $key ($ttl $fields|$fields $ttl)", "?HSETEX $key (||FNX|FXX) $ttl FIELDS (1 a 5|2 (a|b) 6 (b|c) 7)",
	}},
	{"strings", redistest.Redis8, nil, []string{
		"SET $key (v|w) (||||NX|XX) $if (|||||NX|XX|$if) (|GET) $ttl", "?DELEX $key (|$if|$if|IFDEQ x)",
		"(GET|DIGEST|PEXPIRETIME) $key", "?MSETEX (1 k v|2 k w $key v) (|NX|XX) $ttl",
	}},
	{"integers", redistest.Redis8, nil, []string{
		"(SET k $int|GET k|PEXPIRETIME k)", "?INCREX $key (|BYINT $int) (|SATURATE) (|LBOUND $int) (|UBOUND $int) $ttl (|||ENX)",
	}},
	{"floats", redistest.Redis8, nil, []string{
		"(SET k $float|GET k)", "?INCREX $key BYFLOAT $float (|SATURATE) (|LBOUND $float) (|UBOUND $float)",
	}},
	{"streams", redistest.Redis8, streamSetup(8), []string{
		"XADD k $refs (||MAXLEN (|~) (3|6)) 1-* f $large", "?XTRIM $key ((MAXLEN (|~) (0|4|6)|MINID (|~) 1-(2|5))|MAXLEN ~ 1 LIMIT (2|4)) $refs",
		"?XDELEX $key $refs $ids", "?XACKDEL $key (g|h) $refs $ids", "XACK k (g|h) 1-(0|1|2) 1-(3|4|5)",
		"XREADGROUP GROUP (g|h) c COUNT (2|5) (|NOACK) STREAMS k >", "XPENDING k (g|h) - + 100", "XRANGE k - +", "XREAD (|COUNT 2) STREAMS $key +",
	}},
	{"idempotency", redistest.Redis8, []string{"XADD k 99999999999999-0 f v", "COPY k other"}, []string{ // IDs do not follow the clock
		"XADD $key (|NOMKSTREAM) (IDMP (p|q) (a|b|c)|IDMPAUTO (p|q)) (|||MAXLEN 2) (*|*|*|*|1-1) (f v|f w|f v g w|g w f v)",
		"XADD k IDMP p (a|b|c) * f v", "XADD k IDMP p (a|b|c) (||||IDMPAUTO p) * f v", "(XLEN k|XTRIM k MAXLEN 0|COPY k other REPLACE)",
		"?XCFGSET (k|k|list|missing) (|IDMP-DURATION (0|100|500|86401)) (|IDMP-MAXSIZE (0|1|2|2|10001))",
	}},
	{"claims", redistest.Redis8, streamSetup(8), []string{
		"(XADD k 1-* f v|XDEL k 1-(1|3|5)|XACK k g 1-(0|2|4)|XGROUP DELCONSUMER k g c|XGROUP SETID k g 1-2|COPY k other REPLACE)",
		"?XNACK $key g (SILENT|FAIL|FATAL) $ids (||RETRYCOUNT (0|5|-1)) (|FORCE)",
		"XREADGROUP GROUP g (c|d) (|COUNT 1|COUNT 3) (|CLAIM 0|CLAIM 100000000|CLAIM (0|-1|x)) (|||NOACK) STREAMS k (>|>|>|>|0|+)",
		"(XCLAIM|XAUTOCLAIM) k g (c|d) (0|100000000) 1-(1|3|6) (|JUSTID)", "XPENDING $key g (|(|IDLE 100000000) - + 100 (||c))",
	}},
	{"combinations", redistest.Redis8, []string{"ZADD y 5 a 7 b", "ZADD z 2 b inf c", "SADD s b c"}, []string{
		"SET (a|b|c) (x|7Q|0123456789|The_quick_brown_fox)", "BITOP (DIFF|diff1|ANDOR|ONE) k (a|b|c) (|a|b|$key) (|b|c)", "GET k",
		"(ZUNION|ZINTER) 2 (y|z) (z|s) (|WEIGHTS (2|0) (-3|inf)) AGGREGATE COUNT (||AGGREGATE MAX) WITHSCORES",
	}},
	{"valkey", redistest.Valkey9, nil, []string{
		"SET k (v|w) (|IFEQ v) (|GET)", "DELIFEQ $key (v|w)", "HSETEX other (|NX|XX) (|FNX|FXX) FIELDS 1 (a|b) 1", "DEL other",
		"ZADD z (1|2.5) noscores", "?ZSCAN (z|z|list) 0 (|NOSCORES) (|MATCH (noscores|x)) (|COUNT 5) (|noscores)",
	}},
}

var innermostChoice = regexp.MustCompile(`\([^()]*\)`)

func drawFromTemplate(r *rand.Rand, template string) []string {
	text, garble := strings.CutPrefix(placeholders.Replace(template), "?")
	for strings.Contains(text, "(") {
		text = innermostChoice.ReplaceAllStringFunc(text, func(choice string) string {
			options := strings.Split(strings.Trim(choice, "()"), "|")
			return options[r.IntN(len(options))]
		})
	}
	args := strings.Fields(strings.ReplaceAll(text, "$large", strings.Repeat("x", 1100))) // three fill a stream node
	for garble && len(args) > 2 && r.IntN(4) == 0 {
		switch i, j := 2+r.IntN(len(args)-2), 2+r.IntN(len(args)-2); r.IntN(3) {
		case 0:
			args = slices.Delete(args, i, i+1)
		case 1:
			args = slices.Insert(args, i+1, args[j])
		default:
			args[i], args[j] = args[j], args[i]
		}
	}
	return args
}

// clearIdleTimes zeroes the idle times in the entries of XPENDING and XREADGROUP CLAIM.
func clearIdleTimes(r resp.Reply) {
	if e := r.Elems; len(e) == 4 && e[0].Kind == resp.BulkKind && e[2].Int > 0 {
		e[2].Int = 0
	}
	for _, e := range r.Elems {
		clearIdleTimes(e)
	}
}

func TestRandomSequencesAgainstCurrentServers(t *testing.T) {
	const sequences, steps = 24, 40
	for _, w := range workloads {
		t.Run(w.name, func(t *testing.T) {
			if w.name == "floats" && runtime.GOARCH != "amd64" {
				t.Skip("Redis's long double has another precision on this CPU")
			}
			addr := redistest.Start(t, w.server, "--notify-keyspace-events", "KAnm")
			server, events := transcript.NewTCP(addr), listenTo(t, addr)
			t.Cleanup(server.Close)
			for seed := range uint64(sequences) {
				r := rand.New(rand.NewPCG(seed, 0))
				sequence := [][]string{{"FLUSHALL"}, {"RPUSH", "list", "a"}}
				for _, template := range w.setup {
					sequence = append(sequence, drawFromTemplate(r, template))
				}
				for range steps {
					sequence = append(sequence, drawFromTemplate(r, w.templates[r.IntN(len(w.templates))]))
				}
				compareSequence(t, server, events, []resp.Proto{resp.RESP2, resp.RESP3}[seed%2], sequence)
			}
		})
	}
}

// compareSequence reports the first command whose reply or keyspace events differ.
func compareSequence(t *testing.T, server *transcript.TCP, events *redisEvents, proto resp.Proto, sequence [][]string) {
	t.Helper()
	engine := &eventPlayer{}
	if err := engine.Reset(); err != nil {
		t.Fatal(err)
	}
	outcome := func(p transcript.Player, args []string, taken func() []string) []string {
		reply, err := p.Do("", proto, args)
		if err != nil {
			t.Fatalf("%.30s: %v", args, err)
		}
		clearIdleTimes(reply)
		emitted := taken()
		if reply.IsError() {
			emitted = withoutMisses(emitted)
		} else if looksAgain[strings.ToLower(args[0])] {
			emitted = slices.Compact(emitted)
		}
		return append(transcript.Render(reply), emitted...)
	}
	for i, args := range sequence {
		got, want := outcome(engine, args, engine.taken), outcome(server, args, func() []string { return events.taken(t) })
		if !slices.Equal(got, want) {
			t.Errorf("%.20s\n  got %.80s\n want %.80s\nafter %.20s", args, got, want, sequence[:i])
			return
		}
	}
	engine.CheckRestore(t)
}
