package failover

import (
	"strings"

	"github.com/redis/go-redis/v9"
)

// kind says how a command may be sent again.
type kind uint8

const (
	// write is sent with ONCE. Commands that this package does not know count as writes.
	write kind = iota
	// spanningWrite may need several Raft groups, and ONCE then refuses it on a cluster port
	// or with --redirect yes.
	spanningWrite
	// repeatable has no effect that a repeat would change.
	repeatable
	// direct concerns one connection or node, and is never repeated.
	direct
)

const repeatableCommands = `bitcount bitfield_ro bitpos changes command dbsize deadscan digest dump echo eval_ro evalsha_ro exists
	expiretime failedscan fcall_ro geodist geohash geopos georadius_ro georadiusbymember_ro geosearch get getbit getrange hexists
	hexpiretime hget hgetall hkeys hlen hmget hpexpiretime hpttl hrandfield hscan hstrlen httl hvals info keys lastsave lcs
	lindex llen lockinfo lockscan lolwut lpos lrange memory mget object pexpiretime pfcount pickinfo ping poolscan pttl pubsub
	queuefind queueinfo queuescan randomkey reservedscan role scan scard schedulescan script sdiff sinter sintercard sismember smembers smismember
	sort_ro srandmember sscan strlen substr sunion time touch ttl type wait waitaof xinfo xlen xpending xrange xread xrevrange
	zcard zcount zdiff zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank zrevrange
	zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion`

const directCommands = `acl asking auth bgrewriteaof bgsave client cluster config debug discard exec hello latency module monitor
	multi once quit readonly readwrite reset save select sentinel shutdown slowlog unwatch watch`

var kinds = func() map[string]kind {
	table := map[string]kind{}
	for k, names := range map[kind]string{
		spanningWrite: "del unlink flushall flushdb swapdb function", repeatable: repeatableCommands, direct: directCommands,
	} {
		for name := range strings.FieldsSeq(names) {
			table[name] = k
		}
	}
	return table
}()

func kindOf(cmd redis.Cmder) kind {
	name := cmd.Name()
	if (name == "del" || name == "unlink") && len(cmd.Args()) == 2 {
		return write
	}
	return kinds[name]
}

// blocks reports whether go-redis may wait for a reply to cmd for longer than its read timeout.
func blocks(cmd redis.Cmder) bool {
	switch cmd.Name() {
	case "blmove", "blmpop", "blpop", "brpop", "brpoplpush", "bzmpop", "bzpopmax", "bzpopmin", "xread", "xreadgroup":
		return true
	}
	return false
}
