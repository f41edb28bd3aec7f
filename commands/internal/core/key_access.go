package core

import "strings"

// Access is the ACL permission that a command needs on a key. Zero means that it
// uses only metadata (EXISTS, TYPE).
type Access uint8

// The kinds of access, which may be combined.
const (
	AccessRead  Access = 1 << iota // the value is returned or copied
	AccessWrite                    // the value is changed, created or deleted
)

// KeyUse is a key that a command names or implies, and what is done with it.
type KeyUse struct {
	Key    string // aliases the arguments
	At     int    // position of the argument that names or implies it
	Access Access
}

// Values of keyUses.
const (
	useNone = "-"
	useR    = "R"
	useW    = "W"
	useRW   = "RW"
	useMove = "RW W" // from the first key to the second
	useMake = "W R"  // writes the first key and reads the others
)

// keyUses lists per-key access for commands that differ from the default, which is R
// for a Read and RW for a Write. The last item covers all remaining keys. It follows
// the key specifications of Redis 7.2, where adding or replacing is not a read.
var KeyUses = map[string]string{
	"exists": useNone, "hexists": useNone, "hlen": useNone, "hstrlen": useNone, "llen": useNone, "memory|usage": useNone, "scard": useNone, "sismember": useNone, "strlen": useNone,
	"object|encoding": useNone, "object|freq": useNone, "object|idletime": useNone, "object|refcount": useNone,
	"touch": useNone, "type": useNone, "watch": useNone, "xlen": useNone, "zcard": useNone,

	"append": useW, "del": useW, "expire": useW, "expireat": useW, "geoadd": useW, "hdel": useW, "hmset": useW, "hset": useW, "hsetnx": useW, "linsert": useW, "lpush": useW, "lpushx": useW,
	"lrem": useW, "lset": useW, "ltrim": useW, "mset": useW, "msetnx": useW, "persist": useW, "pexpire": useW, "pexpireat": useW, "pfadd": useW, "psetex": useW, "restore": useW,
	"rpush": useW, "rpushx": useW, "sadd": useW, "setex": useW, "setnx": useW, "setrange": useW, "srem": useW, "unlink": useW,
	"xack": useW, "xadd": useW, "xautoclaim": useW, "xclaim": useW, "xdel": useW, "xsetid": useW, "xtrim": useW,
	"xgroup|create": useW, "xgroup|createconsumer": useW, "xgroup|delconsumer": useW, "xgroup|destroy": useW, "xgroup|setid": useW,
	"zadd": useW, "zrem": useW, "zremrangebylex": useW, "zremrangebyrank": useW, "zremrangebyscore": useW,

	"blmove": useMove, "brpoplpush": useMove, "lmove": useMove, "rename": useMove, "renamenx": useMove, "rpoplpush": useMove, "smove": useMove,
	"bitop": useMake, "geosearchstore": useMake, "sdiffstore": useMake, "sinterstore": useMake, "sunionstore": useMake,
	"zdiffstore": useMake, "zinterstore": useMake, "zrangestore": useMake, "zunionstore": useMake,
	"copy": "R W", "georadius": "R W", "georadiusbymember": "R W", "sort": "R W",
	"pfdebug": useR, "pfmerge": "RW R", "xreadgroup": useR,

	"ack": useW, "expiremember": useW, "expirememberat": useW, "extend": useW, "fence": useW, "lock": useW, "nack": useW, "pexpiremember": useW, "pexpirememberat": useW,
	"pickdone": useW, "pickmark": useW, "unlock": useW,
}

// KeyUses returns the keys of a command whose arity was checked. For FENCE that is
// only the lock name; the inner command is authorized separately. RESERVE with
// MAXTRIES needs write access to the dead-letter list up front, because the write
// happens later, when there is no user to authorize.
func (s *Spec) KeyUses(args []string) []KeyUse {
	if s.Flags&NotKeys != 0 {
		return nil
	}
	words := strings.Fields(s.keyUse(args))
	var uses []KeyUse
	for at := range s.Keys.In(args) {
		word := words[min(len(uses), len(words)-1)]
		use := KeyUse{Key: args[at], At: at}
		if strings.Contains(word, useR) {
			use.Access |= AccessRead
		}
		if strings.Contains(word, useW) {
			use.Access |= AccessWrite
		}
		uses = append(uses, use)
		if s.Name == "fence" {
			break
		}
	}
	if s.Name == "reserve" && hasKeyword(args[3:], "maxtries") {
		dead, _ := DeadLetterKey(args[1])
		uses = append(uses, KeyUse{Key: dead, At: len(args) - 1, Access: AccessWrite})
	}
	return uses
}

// keyUse returns a command's access pattern, in the notation of keyUses.
func (s *Spec) keyUse(args []string) string {
	switch {
	case s.Name == "set" && !hasKeyword(args[min(3, len(args)):], "get"):
		return useW
	case s.Name == "bitfield" && !hasKeyword(args, "set") && !hasKeyword(args, "incrby"):
		return useR
	}
	if words, known := KeyUses[s.Name]; known {
		return words
	}
	if s.Flags&Write != 0 {
		return useRW
	}
	return useR
}

// DeadLetterKey returns the name of a queue's dead-letter list, in the same slot. ok
// is false if there is no such name: the list has a "}" but no hash tag.
func DeadLetterKey(list string) (name string, ok bool) {
	if _, behind, found := strings.Cut(list, "{"); found {
		if tag, _, found := strings.Cut(behind, "}"); found && tag != "" {
			return list + ":dead", true
		}
	}
	return "{" + list + "}:dead", !strings.Contains(list, "}")
}
