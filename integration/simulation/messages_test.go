package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

// syntaxMistakes are calls with the cause that their error must name.
var syntaxMistakes = map[string]string{
	"PICK web 2":                           "'2': unexpected number without an option before it",
	"PICK web fastest":                     "'fastest': unknown option",
	"PICK web rr random":                   "'RANDOM': RANDOM cannot be combined with RR",
	"PICK web PX 5 LEAST COUNT":            "'COUNT': COUNT needs a value",
	"PICK web HASH RR BOUND 150 PX 1 PX 2": "'PX': PX is given twice",
	"PICK web EXCLUDE 2 RR COUNT c":        "'c': unknown option",
	"PICKMARK web a UP DOWN":               "'DOWN': DOWN cannot be combined with UP",
	"PICKMARK web a UP PX 5":               "'PX': PX is valid only after DOWN",
	"LOCK x a 30000 SHARED TOKEN 2":        "'TOKEN': TOKEN cannot be combined with SHARED",
	"LOCK x a 30000 TOKEN 2 WAIT 0":        "'WAIT': WAIT cannot be combined with TOKEN",
	"LOCK x a 30000 SHARED SHARED":         "'SHARED': SHARED is given twice",
	"LOCK x a 30000 EXCLUSIVE":             "'EXCLUSIVE': EXCLUSIVE is valid only after TOKEN",
	"LOCK x a 30000 TOKEN":                 "'TOKEN': TOKEN needs a value",
	"LOCK x a 1 TOKEN 2 DETACH EXCLUSIVE":  "'EXCLUSIVE': the option is out of order, or not allowed here",
	"LOCK wait wait 30000 WAIT 0 NX":       "'NX': unknown option",
	"RESERVE q w BLOCK 0 PX 1 PX 2":        "'PX': PX is given twice",
	"NACK q 1 UNTRIED DELAY 5":             "'DELAY': DELAY cannot be combined with UNTRIED",
	"EXTEND q 1 EX 5":                      "'EX': unknown option",
	"SCHEDULE q x DELAY 5 EVERY":           "'EVERY': EVERY needs a value",
	"LOCKSCAN 0 COUNT 0":                   "'COUNT': COUNT must be a positive integer",
	"QUEUESCAN 0 TYPE list":                "'TYPE': unknown option",
	"POOLSCAN 0 INCLUDE":                   "'INCLUDE': INCLUDE needs a value",
	"RESERVEDSCAN q 0 MATCH":               "'MATCH': MATCH needs a value",
	"SCHEDULESCAN q 0 WITHDUE SORTED DESC": "'DESC': unknown option",
	"LEASE GRANT 1000 NAME":                "'NAME': NAME needs a value",
	"LEASE LIST 0 MATCH a":                 "'MATCH': unknown option",
	"CHANGES KEY k COUNT 1":                "'COUNT': COUNT is valid only after FROM",
	"CHANGES KEY k FROM 0 BLOCK":           "'BLOCK': BLOCK needs a value",
	"CLUSTER RESHARD START":                "'START': START needs a value",
	"DUMPALL now":                          "'now': unknown option",
}

func TestSyntaxErrorsNameTheirCause(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		conn := connect(t, c.Nodes[1])
		for line, cause := range syntaxMistakes {
			conn.expect(line, "-ERR syntax error at "+cause+"; usage: "+strings.Fields(line)[0]+" ...")
		}
		const wrong, reply = "NACK q 1 LATER", "-ERR syntax error at 'LATER': unknown option; usage: NACK list ticket [DELAY ms | UNTRIED | POSTPONE ms] [BACK] [ERROR text]"
		conn.expect("ONCE s 1 0 "+wrong, reply)
		conn.send("MULTI", "SET other v", wrong, "EXEC").receive("OK", "QUEUED", "QUEUED", "[OK "+reply+"]")
		conn.expect(`EVAL "return redis.pcall(unpack(ARGV))" 0 `+wrong, reply)
		conn.expect("SCHEDULE jobs x EVERY 1000", "-ERR exactly one of DELAY, AT and CRON must be given: EVERY needs DELAY or AT ...; usage: SCHEDULE ...")
	})
}

// No command of coordd's own answers a stray argument with a syntax error that lacks its usage.
func TestOwnCommandsShowTheirUsage(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		conn, explained := connect(t, c.Nodes[0]), map[string]bool{}
		for _, name := range conn.expect("COMMAND LIST", "[...]").Elems {
			if docs := formatReply(conn.expect("COMMAND DOCS "+name.Str, "[...]")); !strings.Contains(docs, "since coordd") {
				continue
			}
			words := strings.Split(strings.ToUpper(name.Str), "|")
			for operands := range 6 {
				reply := conn.expect(strings.Join(slices.Concat(words, slices.Repeat([]string{"1"}, operands)), " ")+" stray", "...")
				if !strings.HasPrefix(reply.Str, "ERR syntax") {
					continue
				}
				explained[name.Str] = true
				if !strings.Contains(reply.Str, "; usage: "+strings.Join(words, " ")+" ") {
					t.Errorf("%s: %s", conn.sent, reply.Str)
				}
			}
		}
		if len(explained) < 17 {
			t.Errorf("only these have options: %v", explained)
		}
	})
}

func TestFailuresNameALostQuorum(t *testing.T) {
	eachLayout(t, func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		check := func() {
			for _, line := range []string{"SET k v", "GET k", "MSET a 1 b 2 c 3", "BLPOP k 0", "DBSIZE", "LEASE GRANT 1000", "CONFIG SET maxmemory 1gb"} {
				expect(t, n, line, "-CLUSTERDOWN no leader accepted ...: the quorum is lost, since this node reaches ... of 3 voters ...; nothing was changed")
			}
		}
		loseQuorum(t, c)
		check()
		n.Kill(t)
		n.Start(t)
		time.Sleep(2 * failoverTime) // until it has given up on its peers, and serves
		check()
	})
}

func TestIgnoredGroupsSettingIsLogged(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		for _, flags := range [][]string{nil, {"--groups", "3"}} {
			n.Args = append(n.Args, flags...)
			n.Restart(t)
			n.WaitReady(t)
			if advised := strings.Contains(n.Log(), "run coordd cluster reshard"); advised != (flags != nil) {
				t.Errorf("flags %q: advice to reshard is %v", flags, advised)
			}
		}
	})
}

func TestEveryListedQueueItemCanBeRemoved(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		conn := connect(t, c.Nodes[0])
		conn.expect("LPUSH q reserved delayed dead stuck ready", ":5")
		reserve := func(options string) string {
			return formatReply(conn.expect("RESERVE q w PX 600000 "+options, "[...]").Elems[0])[1:]
		}
		reserved, delayed, dead, stuck := reserve(""), reserve(""), reserve("MAXTRIES 1"), reserve("")
		playLines(`
			SCHEDULE q later DELAY 600000 ID later -> later
			NACK q `+delayed+` DELAY 600000 -> :1
			NACK q `+dead+` -> :1
			ACK q `+delayed+` -> :0
			QUEUEINFO q -> [ready :1 reserved :2 delayed :1 dead :1 ... scheduled :1]
			LREM q 1 ready -> :1
			SET q "no list" -> OK
			NACK q `+stuck+` -> :1
			ACK q FORCE -> -ERR ticket ...
			ACK q `+reserved+` `+delayed+` `+stuck+` FORCE -> :3
			ACK q `+delayed+` FORCE -> :0
			UNSCHEDULE q later -> :1
			DEL q {q}:dead -> :2
			RESERVEDSCAN q 0 -> [0 []]
			QUEUEINFO q -> [ready :0 reserved :0 delayed :0 dead :0 dead-list {q}:dead next-ms :-1]`, conn)
	})
}
