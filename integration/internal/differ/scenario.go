package differ

import (
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	scenarioClients = 4
	scenarioActions = 40
	// operator is an extra connection that never blocks or subscribes.
	operator = scenarioClients
	// reconnect is an action that replaces a connection with a new one.
	reconnect = "(reconnect)"
)

// Action is a pipeline on one connection: commands separated by ";", in which "@n" is
// the ID of connection n. It is skipped while that connection is blocked.
type Action struct {
	Conn     int
	Pipeline string
}

// waitsOn returns how many different keys an action blocks on.
func (a Action) waitsOn() int {
	words := strings.Fields(a.Pipeline)
	if words[0][0] != 'B' {
		return 0
	}
	words = slices.DeleteFunc(words, func(w string) bool { return w[0] != 'l' && w[0] != 'z' })
	slices.Sort(words)
	return len(slices.Compact(words))
}

// takesBack reports whether an action adds an element and removes it again, outside a transaction.
func (a Action) takesBack() bool {
	return strings.Contains(a.Pipeline, ";") && (strings.HasPrefix(a.Pipeline, "RPUSH") || strings.HasPrefix(a.Pipeline, "ZADD"))
}

// Scenario is a sequence of actions on several connections.
type Scenario []Action

// placeholders are the values of the variables in templates. "$v" is a new number each
// time. The patterns are disjoint, because Redis matches them in no defined order.
var placeholders = map[string][]string{
	"$string": {"s1", "s2"}, "$list": {"l1", "l2", "l3"}, "$zset": {"z1", "z2"},
	"$key":     {"s1", "s2", "l1", "l2", "z1"},
	"$channel": {"a1", "a2", "b1"}, "$pattern": {"a*", "b?", "__keyspace@0__:*"},
	"$side": {"LEFT", "RIGHT"}, "$client": {"@0", "@1", "@2", "@3"},
}

var writeTemplates = []string{
	"SET $string $v", "INCR $string", "MSET s1 $v s2 $v", "DEL $key", "RPUSH $list $v", "LPUSH $list $v $v", "LPOP $list",
	"ZADD $zset $v $v", "XADD x $v f v", "PUBLISH $channel $v", "MULTI ; SET $string $v ; RPUSH $list $v ; EXEC",
}

var readTemplates = []string{"GET $string", "MGET s1 s2", "LRANGE $list 0 -1", "ZCARD $zset", "EXISTS $key"}

var blockingTemplates = []string{
	"BLPOP $list $list 0", "BRPOP $list 0", "BLMOVE $list $list $side $side 0", "BLMPOP 0 2 $list $list $side COUNT 2",
	"BZPOPMIN $zset $zset 0", "BZMPOP 0 1 $zset MAX COUNT 2", "XREAD BLOCK 0 STREAMS x $",
	"RPUSH $list $v $v $v", "RPUSH l1 $v ; DEL l1", "RPUSH l2 $v ; LPOP l2", "ZADD z1 $v $v ; DEL z1",
	"MULTI ; RPUSH l1 $v ; DEL l1 ; EXEC", "RENAME l3 l1", "CLIENT UNBLOCK $client", "CLIENT UNBLOCK $client ERROR",
}

var pubsubTemplates = []string{
	"SUBSCRIBE $channel $channel", "PSUBSCRIBE $pattern", "SSUBSCRIBE $channel",
	"UNSUBSCRIBE $channel", "PUNSUBSCRIBE $pattern", "SUNSUBSCRIBE $channel",
	"SUBSCRIBE $channel ; PSUBSCRIBE $pattern ; UNSUBSCRIBE $channel ; UNSUBSCRIBE $channel",
	"PUBLISH $channel $v", "SPUBLISH $channel $v", "MULTI ; PUBLISH $channel $v ; PUBLISH $channel $v ; EXEC",
	"EVAL return(redis.call('PUBLISH',ARGV[1],ARGV[2])) 0 $channel $v",
	"PUBSUB NUMSUB a1 a2 b1", "PUBSUB SHARDNUMSUB a1 a2 b1", "PUBSUB NUMPAT",
	"CLIENT REPLY SKIP ; SUBSCRIBE $channel",
	"CLIENT REPLY OFF ; SUBSCRIBE quiet ; PUBLISH quiet $v ; UNSUBSCRIBE quiet ; CLIENT REPLY ON",
	"CLIENT REPLY OFF ; MULTI ; UNSUBSCRIBE $channel ; EXEC ; CLIENT REPLY ON",
}

var trackingTemplates = []string{
	"CLIENT TRACKING ON", "CLIENT TRACKING ON NOLOOP", "CLIENT TRACKING ON OPTIN", "CLIENT TRACKING ON OPTOUT",
	"CLIENT TRACKING ON BCAST PREFIX s1 PREFIX s2 PREFIX z", "CLIENT TRACKING ON BCAST PREFIX s NOLOOP", "CLIENT TRACKING OFF",
	"CLIENT CACHING YES ; GET $string", "CLIENT CACHING NO ; GET $string", "GET $string",
	"FLUSHALL ASYNC", // without ASYNC, Redis counts the client as blocked for a moment
}

var watchTemplates = []string{
	"WATCH $key", "WATCH $key $key", "UNWATCH", "MULTI ; INCR $string ; EXEC", "MULTI ; GET $string ; EXEC", "MULTI ; DISCARD",
}

var connectionTemplates = []string{"RESET", "HELLO 3", reconnect}

type scenarioBuilder struct {
	*rand.Rand
	actions Scenario
	values  int
}

// NewScenario returns scenario number n of a seed. Each mixes reads, writes and CLIENT
// PAUSE with up to two of blocking commands, pub/sub, tracking and WATCH.
func NewScenario(seed, n uint64) Scenario {
	b := scenarioBuilder{Rand: rand.New(rand.NewPCG(seed, n))}
	features := [][]string{blockingTemplates, pubsubTemplates, trackingTemplates, watchTemplates}
	main, other := features[n%uint64(len(features))], features[b.IntN(len(features))]
	mix := [][]string{main, main, main, other, other, writeTemplates, writeTemplates, readTemplates}
	b.add(operator, "CONFIG SET notify-keyspace-events KA", "CONFIG SET notify-keyspace-events K")
	for conn := range scenarioClients {
		b.add(conn, "HELLO 2", "HELLO 3", "HELLO 3")
	}
	for len(b.actions) < scenarioActions {
		switch conn := b.IntN(scenarioClients); b.IntN(25) {
		case 0: // one write only: coordd resumes paused clients concurrently
			b.add(operator, "CLIENT PAUSE 600000 WRITE")
			b.add(conn, writeTemplates...)
			b.add(b.IntN(scenarioClients), readTemplates...)
			b.add(operator, "CLIENT UNPAUSE")
		case 1, 2:
			b.add(conn, connectionTemplates...)
		case 3, 4:
			b.add(operator, writeTemplates...)
		default:
			b.add(conn, mix[b.IntN(len(mix))]...)
		}
	}
	b.add(operator, "MGET s1 s2 ; LRANGE l1 0 -1 ; LRANGE l2 0 -1 ; LRANGE l3 0 -1 ; ZRANGE z1 0 -1 ; ZRANGE z2 0 -1")
	return b.actions
}

// add appends an action made from one of the templates.
func (b *scenarioBuilder) add(conn int, templates ...string) {
	words := strings.Fields(templates[b.IntN(len(templates))])
	for i, word := range words {
		if values := placeholders[word]; values != nil {
			words[i] = values[b.IntN(len(values))]
		} else if word == "$v" {
			b.values += 100
			words[i] = itoa(b.values)
		}
	}
	b.actions = append(b.actions, Action{conn, strings.Join(words, " ")})
}
