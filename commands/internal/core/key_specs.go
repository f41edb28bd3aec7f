package core

import "strings"

// KeySpec is a Redis key specification: where a command has keys and what it does with them.
type KeySpec struct {
	Flags string // as COMMAND shows them, separated by spaces

	// The keys begin at Index or, if Keyword is set, after its first occurrence from
	// Index on. Index 0 means that no rule describes them.
	Index   int
	Keyword string

	Counted bool // the first argument is the number of keys
	Last    int  // relative to the first key or, if negative, to the end
	Step    int
	Limit   int // if not 0, keys are only the first 1/Limit of the remaining arguments
}

// Common key flags.
const (
	keyRead      = "RO access"
	keyModify    = "RW access update"
	keyPop       = "RW access delete"
	keyOverwrite = "OW update"
	keyRemove    = "RM delete"

	variableFlags = " variable_flags"
)

// uniformKeyFlags has the commands that treat all their keys alike, other than reads with
// keyRead and writes with keyModify. Spec.Keys gives the positions.
var uniformKeyFlags = byCommand(map[string]string{
	"exists hexists hlen hstrlen llen scard sismember strlen touch type watch xlen zcard": "RO",
	"memory|usage object|encoding object|freq object|idletime object|refcount":            "RO",

	"append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd xgroup|create xgroup|createconsumer": "RW insert",

	"expire expireat persist pexpire pexpireat geoadd lset setrange zadd":       "RW update",
	"hexpire hexpireat hmset hpersist hpexpire hpexpireat hset hsetex":          "RW update",
	"xack xadd xclaim xgroup|setid xnack xcfgset xsetid":                        "RW update",
	"expiremember expirememberat pexpiremember pexpirememberat":                 "RW update",
	"ack extend fence lock nack pickdone pickmark schedule unlock":              "RW update",
	"hdel lrem ltrim srem zrem zremrangebylex zremrangebyrank zremrangebyscore": "RW delete",
	"xautoclaim xdel xdelex xgroup|delconsumer xgroup|destroy xtrim unschedule": "RW delete",

	"blpop brpop bzpopmax bzpopmin getdel hgetdel lpop rpop spop zpopmax zpopmin": keyPop,

	"mset psetex restore setex": keyOverwrite,
	"msetnx setnx":              "OW insert",
	"del delifeq unlink":        keyRemove,
	"pfcount pfdebug":           "RW access",
	"xackdel":                   "RW update delete",
	"bitfield set":              keyModify + variableFlags,
	"delex":                     "RW delete" + variableFlags,
})

// keySpecs has the commands whose keys differ in their flags or have no fixed positions.
var keySpecs = byCommand(map[string][]KeySpec{
	"blmove brpoplpush lmove rpoplpush smove": {keyAt(1, keyPop), keyAt(2, "RW insert")},

	"rename":   {keyAt(1, keyPop), keyAt(2, keyOverwrite)},
	"renamenx": {keyAt(1, keyPop), keyAt(2, "OW insert")},
	"copy":     {keyAt(1, keyRead), keyAt(2, keyOverwrite)},
	"bitop":    {keyAt(2, keyOverwrite), keysFrom(3, keyRead)},
	"pfmerge":  {keyAt(1, "RW access insert"), keysFrom(2, keyRead)},

	"sdiffstore sinterstore sunionstore": {keyAt(1, keyOverwrite), keysFrom(2, keyRead)},
	"geosearchstore zrangestore":         {keyAt(1, keyOverwrite), keyAt(2, keyRead)},
	"zdiffstore zinterstore zunionstore": {keyAt(1, keyOverwrite), keyCountAt(2, keyRead)},

	"sintercard zdiff zinter zintercard zunion": {keyCountAt(1, keyRead)},
	"eval_ro evalsha_ro fcall_ro":               {keyCountAt(2, keyRead)},
	"eval evalsha fcall":                        {keyCountAt(2, keyModify)},
	"lmpop zmpop":                               {keyCountAt(1, keyPop)},
	"blmpop bzmpop":                             {keyCountAt(2, keyPop)},

	"msetex":            {{Flags: keyOverwrite, Index: 1, Counted: true, Step: 2}},
	"xread":             {{Flags: keyRead, Index: 1, Keyword: "STREAMS", Last: -1, Step: 1, Limit: 2}},
	"xreadgroup":        {{Flags: keyRead, Index: 4, Keyword: "STREAMS", Last: -1, Step: 1, Limit: 2}},
	"sort":              {keyAt(1, keyRead), {Flags: keyRead}, {Flags: keyOverwrite}},
	"sort_ro":           {keyAt(1, keyRead), {Flags: keyRead}},
	"georadius":         radiusKeySpecs(6),
	"georadiusbymember": radiusKeySpecs(5),
})

// byCommand splits keys that list several commands.
func byCommand[V any](rows map[string]V) map[string]V {
	out := map[string]V{}
	for names, v := range rows {
		for name := range strings.FieldsSeq(names) {
			out[name] = v
		}
	}
	return out
}

func keyAt(i int, flags string) KeySpec { return KeySpec{Flags: flags, Index: i, Step: 1} }

func keysFrom(i int, flags string) KeySpec { return KeySpec{Flags: flags, Index: i, Last: -1, Step: 1} }

func keyCountAt(i int, flags string) KeySpec {
	return KeySpec{Flags: flags, Index: i, Counted: true, Step: 1}
}

func radiusKeySpecs(options int) []KeySpec {
	return []KeySpec{
		keyAt(1, keyRead),
		{Flags: keyOverwrite, Index: options, Keyword: "STORE", Step: 1},
		{Flags: keyOverwrite, Index: options, Keyword: "STOREDIST", Step: 1},
	}
}

// KeySpecs returns the command's key specifications, which the caller must not change.
func (s *Spec) KeySpecs() []KeySpec {
	specs, listed := keySpecs[s.Name]
	if listed {
		return specs
	}
	if k := s.Keys; k.First != 0 {
		if k.Last > 0 {
			k.Last -= k.First
		}
		specs = append(specs, KeySpec{Flags: s.uniformFlags(), Index: k.First, Last: k.Last, Step: k.Step})
	}
	if s.Keys.Find != nil && s.Flags&NotKeys == 0 {
		specs = append(specs, KeySpec{Flags: s.defaultKeyFlags() + " incomplete"})
	}
	return specs
}

func (s *Spec) uniformFlags() string {
	if flags, listed := uniformKeyFlags[s.Name]; listed {
		return flags
	}
	return s.defaultKeyFlags()
}

func (s *Spec) defaultKeyFlags() string {
	switch {
	case s.Flags&NotKeys != 0:
		return "not_key"
	case s.Flags&Write != 0:
		return keyModify
	}
	return keyRead
}

// KeyFlags returns the flags, separated by spaces, of the nth key (from 0) of a call whose
// arity was checked.
func (s *Spec) KeyFlags(args []string, nth int) string {
	specs, listed := keySpecs[s.Name]
	switch {
	case listed && nth == 0:
		return specs[0].Flags
	case listed:
		return specs[len(specs)-1].Flags
	case s.Name == "set" && !hasKeyword(args[min(3, len(args)):], "get"):
		return keyOverwrite
	case s.Name == "bitfield" && bitfieldOnlyReads(args[2:]):
		return keyRead
	case s.Name == "delex" && len(args) == 2:
		return keyRemove
	}
	return strings.TrimSuffix(s.uniformFlags(), variableFlags)
}

// bitfieldOnlyReads is false for malformed operations too, as in Redis.
func bitfieldOnlyReads(ops []string) bool {
	for len(ops) > 0 {
		switch {
		case len(ops) >= 3 && strings.EqualFold(ops[0], "get"):
			ops = ops[3:]
		case len(ops) >= 2 && strings.EqualFold(ops[0], "overflow"):
			ops = ops[2:]
		default:
			return false
		}
	}
	return true
}
