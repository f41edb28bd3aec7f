package upgrade

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/machine"
)

// These logs have the commands that only nodes send. They spell out the formats instead of calling the
// encoders, so that a format cannot change together with its test.
//
// Commands are separated by ";", and those joined by "&&" follow each other. Placeholders are as in a
// workload, and an argument such as %rules is made by an argumentMaker.
const (
	waiterCommands = `coordd.wait n<2> 1 %new BLPOP q<3> q<3> 0; coordd.wait n<2> 1 %new BRPOP q<3> 0; coordd.wait n<2> 1 %new BZPOPMIN z<2> 0;
		coordd.wait n<2> 1 %new BLMOVE q<3> q<3> LEFT RIGHT 0; coordd.wait n<2> 1 %new BRPOPLPUSH q<3> q<3> 0; RPUSH q<3> <99> <99>;
		coordd.wait n<2> 1 %new BLMPOP 0 2 q0 q1 RIGHT COUNT 2; coordd.wait n<2> 1 %new BZMPOP 0 1 z<2> MAX COUNT 2; LPUSH q<3> <99>;
		coordd.wait n<2> 1 %new RESERVE q<3> w PX 300 BLOCK 0; coordd.rejoin n<2> 1 %recent BLPOP q<3> 0; ZADD z<2> <9> m<9> <9> m<9>;
		ZADD z<2> <9> m && EXPIREMEMBER z<2> m <900> ms; PEXPIRE q<3> <200>; DEL q<3> z<2>; coordd.probe BLPOP q<3> z0 0; ` + waiterSteps
	waiterSteps = `coordd.claim n<2> 1 %recent 99999 %recent 99999 %recent <400>; coordd.claim n<2> 1 %recent 99999 %recent 99999;
		coordd.late n<2> 1 %recent %recent; coordd.unwait n<2> 1 %recent %recent; coordd.heard n<2> 1 %recent %recent %recent; coordd.waiting n<2> 1`
	lockCommands = `coordd.wait n<2> 1 %new LOCK l<2> o<4> 300 WAIT 0; coordd.wait n<2> 1 %new LOCK l<2> o<4> 300 WAIT 0 SHARED; UNLOCK l<2> o<4>;
		coordd.wait n<2> 1 %new coordd.as u %rules n0 1 LOCK l0 o<4> 300 WAIT 0; LOCK l<2> o<4> <500>; LOCKINFO l<2>; ` + waiterSteps
	streamCommands = `XADD x<2> * f <x9>; XADD x<2> MAXLEN 3 * f <x20000>; XGROUP CREATE x<2> g 0 MKSTREAM; XGROUP DESTROY x1 g;
		coordd.wait n<2> 1 %new XREADGROUP GROUP g c<2> BLOCK 0 STREAMS x<2> >; coordd.wait n<2> 1 %new XREAD BLOCK 0 STREAMS x<2> $;
		coordd.wait n<2> 1 %new XREADGROUP GROUP g c<2> BLOCK 0 CLAIM 20 STREAMS x0 >; coordd.retry n<2> 1 %recent;
		coordd.position n0 1 %new XREAD BLOCK 0 STREAMS x<2> $; coordd.position n0 1 %new; coordd.stream-limits <9> <999> 9 9; ` + waiterSteps
	onceCommands = `coordd.once %once INCR k<2>; coordd.once %once coordd.refuse ERR; coordd.once-limits <3> <9000>; coordd.untried %once;
		coordd.wait n<2> 1 %new coordd.once %once BLPOP q<2> 0; coordd.once %once LPOP q<2>; RPUSH q<2> <9>; ` + waiterSteps
	departures = `coordd.forget n<2> 0; coordd.forget n<2> <3>; FLUSHDB; SWAPDB 0 1`

	leaseCommands = `LEASE GRANT <900>; coordd.lease-as u<2> a LEASE GRANT <2000> NAME x; coordd.lease-as u<2> ,<999> LEASE GRANT 500; LEASE LIST 0;
		LEASE RENEW %lease; coordd.lease-as u<2> r LEASE REVOKE %lease; coordd.lease-as-view u<2> r LEASE INFO %lease; LEASE GRANT 5 X;
		LEASE DO %lease SET k<3> v; coordd.lease-as u ac LEASE DO <20> SADD s m<4>; coordd.lease-as u ac LEASE DO %lease LOCK l<2> o<4> 0;
		coordd.wait n<2> 1 %new coordd.lease-as u ac LEASE DO %lease LOCK l<2> o<4> 900 WAIT 0; LEASE DO %lease ZADD z0 1 m<3>;
		coordd.lease-owner %lease; coordd.lease-attached %lease; coordd.lease-foreign 0; coordd.lease-present %lease <20>;
		coordd.lease-release <20> <20>; PEXPIREMEMBER s m<4> <500> LEASE %lease;
		LEASE DO %lease SADD s m<4>; coordd.backlog; coordd.renew LEASE RENEW %lease`
	renewalCommands = `LOCK l<2> o0 <900>; SADD s m0; coordd.renew LOCK l<2> o0 500 TOKEN <9>; coordd.renew PEXPIREMEMBER s m0 <900> LEASE 0;
		coordd.renew-late <300> LOCK l<2> o0 500; coordd.renew-late <300> EXPIREMEMBER s m0 1; coordd.renew-late <300> EXPIREMEMBER s m0 <900> MS;
		coordd.renew-late <300> PEXPIREMEMBER s m0 <900>; coordd.renew-late <300> LEASE RENEW %lease; coordd.renew EXPIREMEMBER s m0 1;
		RPUSH q0 a && RESERVE q0 w PX <300>; coordd.renew EXTEND q0 <20> PX 300; coordd.renew-late <300> EXTEND q0 <20> PX 300;
		coordd.postpone <3> <200>; coordd.txn-pause <50>; coordd.grace l<2> o0; coordd.check-fence l<2> <9>; PTTL l<2>; LEASE GRANT <500>`

	changesCommands = `coordd.changes-watch kak<3>; coordd.changes-watch pak; coordd.changes-watch pa{k0}; coordd.changes-limits <3> <9000>;
		coordd.changes-read kak<3> %cursor <9> <2>; coordd.changes-read pak %cursor <9> 1; SET k<3> <x90> PX <300>; DEL k<3>; HSET k3 f<3> v;
		ZADD k4 <9> m<3>; SADD {k0}s <3>; RPUSH k5 a; MSET k0 a {k0}b b; coordd.txn-among t<2> 3 MSET k0 a k1 b; coordd.changes-parts pak <99> t0 t1`
	subscriberCommands = `coordd.subscribers n<2> <3> %new cc<3> <3> pc* <2> sc<3> <2>; coordd.subscribers n<2> <3> %new ? 0 c__keyspace@0__:k0 1;
		coordd.subscribes n<2> <3> a cc<3> 1 pd* 1; coordd.forget-subscribers n<2> <4>; coordd.forget-subscribers n1 18446744073709551615;
		coordd.missed 0 k<3>; PUBLISH c<3> <9>; SPUBLISH c<3> <9>; PUBLISH +switch-master x; PUBLISH __redis__:invalidate x; PUBSUB NUMSUB c0 c1;
		PUBSUB NUMPAT; PUBSUB CHANNELS; PUBSUB SHARDCHANNELS c*; PUBSUB SHARDNUMSUB c0; coordd.after %order PUBLISH c<3> x; coordd.by a PUBLISH c0 x`
	scriptCommands = `EVAL %script <2> k<3> k<3>; EVAL_RO %script 1 k<3> k<3>; coordd.from relay:n0 EVAL %script 1 k<3> k<3>; SCRIPT LOAD %script;
		coordd.from n0 EVAL %script 1 k<3> k<3>; coordd.as u %rules n0 <3> EVAL %script 1 k<3> k<3>; coordd.script-limits <99999> 9999999;
		coordd.as-view u %rules n0 <3> EVAL_RO %script 1 k<3> k<3>; coordd.script-known 0; coordd.no-writes eval %script;
		SCRIPT LOAD return(1) && coordd.script-source 930269f31393d0be681588b6ab08dccee7d6bb67; coordd.asks-usage 0 false;
		coordd.full EVAL %script 1 k<3> k<3>; coordd.short <16> EVAL %script 1 k<3> k<3>; coordd.request-limits <99999>0 <999999>0`
	serverCommands = `SET k<9> v; SET k<9> v PX <999>; SADD p m<9>; ZADD Pool <3> m<9>; coordd.eligible p; coordd.capitalized %empty pool;
		coordd.evict <6> allkeys 0 k<9> 0 p; coordd.evict <6> volatile 0 k<9> 0 k<9>; coordd.notouch GET k<9>; coordd.usage-of 0 none;
		coordd.usage lru 1 0 k0 <9000> <9> OBJECT IDLETIME k0; coordd.usage lfu 1 0 k0 <9000> <9> OBJECT FREQ k0; coordd.fence.trim <3>;
		coordd.acl.put 0 u<2> %rules; coordd.acl.put <400> u<2> %empty; coordd.acl.get; coordd.config.set a<2> <9>; coordd.config.get;
		coordd.pause-repeats true; coordd.pause-repeats false; SCHEDULE q a DELAY 9 EVERY 50 ID j; coordd.exec 1 0 k0 <9> 0 3 SET k0 w 1 2 INCR n;
		coordd.view 0 0 2 GET k<9>; coordd.slots 0-<16384> DEL k<9> k<9>; coordd.slots-view 0-<16384> DBSIZE; coordd.move-state; coordd.move-count`

	transactionCommands = `coordd.txn-hold %claim; coordd.txn-hold %claim; coordd.txn-decide %claim %outcome coordd.txn-part %empty INCR k<3>;
		coordd.txn-finish t<8> 1 coordd.txn-part %empty RPUSH q<3> a; coordd.txn-finish t<8> %empty coordd.txn-at 1720000000<999> SET k<3> 1 PX 99;
		coordd.txn-record t<8> %reply; coordd.txn-drop t<8> t<8>; coordd.txn-drop t<8> b<2>; coordd.txn-renew t<8>; coordd.txn-resolve t<8> <2>;
		coordd.txn-expire t<8> <4>; coordd.txn-committed; coordd.txn-within <9999> GET k<3>; coordd.txn-reading k0 l0; coordd.txn-reserve %reservation;
		coordd.txn-finish b<2> %empty coordd.txn-pipelines %pipeline %pipeline; coordd.txn-part 0-<16384> DBSIZE; INCR k<3>; PEXPIRE k<3> <99>;
		coordd.txn-try t<8> coordd.exec 0 0 2 INCR k<3>; coordd.txn-admitted INCR k<3>; coordd.txn-among t<8> 3 INCR k<3>; coordd.txn-names; coordd.txn-committed;
		coordd.txn-move-stop t5 1720000<999999>; coordd.txn-at-stop DBSIZE`
	copyCommands = `SET k<3> <x9> PX <900>; RPUSH q0 a; coordd.txn-export %needs; coordd.txn-import %copy <99>; coordd.txn-next; LEASE GRANT 900;
		coordd.txn-event 8 set k<3>; coordd.txn-event 0 hset k<3> f; coordd.txn-remember %once %reply; coordd.txn-used k<3> %patch <2>; PUBLISH c0 x`
	moves = `@move k<3>; @move q<3>; @move l<2>; @move %lease; @move c<3>; @move x<2>; @move z<2>`
)

// featureWorkloads also combine the features that affect each other.
var featureWorkloads = []string{
	waiterCommands, lockCommands, streamCommands, onceCommands, leaseCommands, renewalCommands, changesCommands, subscriberCommands,
	scriptCommands, serverCommands, transactionCommands, copyCommands,
	join(waiterCommands, waiterCommands, lockCommands, departures),
	join(leaseCommands, lockCommands, waiterSteps, changesCommands),
	join(transactionCommands, waiterCommands, onceCommands),
	join(transactionCommands, renewalCommands, lockCommands),
	join(transactionCommands, leaseCommands, serverCommands),
	join(transactionCommands, scriptCommands, subscriberCommands),
	join(serverCommands, serverCommands, serverCommands, "coordd.shared.seal"),
}

func join(workloads ...string) string { return strings.Join(workloads, ";") }

// featureLogs returns the logs that need more than the data commands. Each workload runs in one group, through a
// raise of the feature version, in two groups, and while slots move between those.
func featureLogs(t *testing.T, root string) (logs []replayLog) {
	for _, pkg := range []string{"commands/script", "frontend/pubsub"} {
		for _, entries := range transcriptLogs(t, root, pkg) {
			logs = append(logs, replayLog{Entries: slices.DeleteFunc(entries, runsLong)})
		}
	}
	logs = append(logs, replayLog{Entries: callsOfLocalCommands()})
	for round := range *replayRounds {
		rng := rand.New(rand.NewPCG(round, 1))
		for _, workload := range featureWorkloads {
			restricted := append([]logEntry{{Args: []string{"@restrict"}}}, featureLog(rng, join(workload, workload, moves))...)
			logs = append(logs,
				replayLog{Entries: featureLog(rng, workload)},
				replayLog{Entries: featureLog(rng, workload), Raised: true},
				replayLog{Entries: featureLog(rng, workload), Groups: 2},
				replayLog{Entries: restricted, Groups: 2},
			)
		}
	}
	return logs
}

// callsOfLocalCommands returns scripts that call each local command, and ask whether their users may. So a row that
// is added or changed without a feature version shows, although apply never runs its handler.
func callsOfLocalCommands() (entries []logEntry) {
	const script = "return {redis.pcall(unpack(ARGV)), pcall(redis.acl_check_cmd, unpack(ARGV))}"
	table := machine.Standalone(1).Table()
	for _, container := range table.All() {
		for _, spec := range append([]*core.Spec{container}, table.Subs(container.Name)...) {
			if spec.Data != nil {
				continue
			}
			call := strings.Split(spec.Name, "|")
			for len(call) < max(spec.Arity, -spec.Arity) {
				call = append(call, "k1")
			}
			eval := append([]string{"EVAL", script, "0"}, call...)
			entries = append(entries, logEntry{Args: eval}, logEntry{Args: append(eval, "more")})
			for _, rules := range append([]string{"on ~* -@all +@fast +@admin", "on -@all +" + spec.Name}, aclRules[1:]...) {
				entries = append(entries, logEntry{Args: append([]string{"coordd.as", "u", rules, "n0", "1"}, eval...)})
			}
		}
	}
	return entries
}

// runsLong finds the scripts that use up their limit of steps.
func runsLong(e logEntry) bool {
	return slices.ContainsFunc(e.Args, func(arg string) bool { return strings.Contains(arg, "while true") })
}

func featureLog(rng *rand.Rand, workload string) (entries []logEntry) {
	choices, maker := strings.Split(workload, ";"), argumentMaker{rng: rng}
	for range 300 {
		for command := range strings.SplitSeq(oneOf(rng, choices), "&&") {
			e := logEntry{Advance: rng.Int64N(10), Args: expand(rng, command, 1)}
			if !strings.HasPrefix(e.Args[0], "coordd.") && rng.IntN(2) == 0 {
				e.Budget = 1 << 20
			}
			for i, arg := range e.Args {
				e.Args[i] = maker.replace(arg)
			}
			entries = append(entries, e)
		}
	}
	return entries
}
