package node

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
)

const headroomData = "XADD s #-1 f v; XGROUP CREATE s g 0; XREADGROUP GROUP g c COUNT 1 STREAMS s >; SADD set #; SADD other x;" +
	"EXPIREMEMBER set 1 900; HSET h # v; HEXPIRE h 900 FIELDS 1 1; RPUSH list #"

// growingCalls has, for each write without DenyOOM that could add without bound, the calls that a
// full node refuses in the end. Those that begin with + add nothing, and still run.
var growingCalls = []string{
	"XREADGROUP GROUP g c STREAMS s >", "XREADGROUP GROUP g new STREAMS s 0", "XREADGROUP GROUP g new NOACK STREAMS s >",
	"+XREADGROUP GROUP g c STREAMS s 0", "+XREADGROUP GROUP g c NOACK STREAMS s >",
	"XCLAIM s g new 0 1-1", "XCLAIM s g c 0 2-1 FORCE", "+XCLAIM s g c 0 1-1",
	"XAUTOCLAIM s g new 0 0", "+XAUTOCLAIM s g c 0 0",
	"XNACK s g FAIL IDS 1 2-1 FORCE", "+XNACK s g FAIL IDS 1 1-1",
	"+XACK s g 1-1", "+XDEL s 1-1", "+XGROUP DESTROY s g", "+DEL s",
	"EXPIREMEMBER set 2 900", "PEXPIREMEMBER set 2 900", "EXPIREMEMBERAT set 2 900", "PEXPIREMEMBERAT set 2 900",
	"+EXPIREMEMBER set 1 800", "+EXPIREMEMBER set 2 0",
	"HEXPIRE h 900 FIELDS 2 1 2", "HPEXPIRE h 900 FIELDS 1 2", "HEXPIREAT h 900 FIELDS 1 2", "HPEXPIREAT h 900 FIELDS 1 2",
	"+HEXPIRE h 800 FIELDS 2 1 absent", "+HEXPIRE h 0 FIELDS 1 2",
	"HGETEX h EX 900 FIELDS 1 2", "+HGETEX h FIELDS 1 2", "+HGETEX h PERSIST FIELDS 2 1 2",
	"RENAME h longer", "RENAMENX h longer", "+RENAME h i", "SMOVE set new 1", "+SMOVE set other 1",
	"EVAL redis.call('LPOP','list')redis.pcall('SET','k','v') 0", "+EVAL redis.call('LPOP','list') 0",
	"EVAL return(redis.call('XREADGROUP','GROUP','g','c','STREAMS','s','>')) 0",
}

// boundedWrites has the other writes without DenyOOM, by what limits them.
var boundedWrites = map[string]string{
	"they add nothing": `ack blmpop blpop brpop bzmpop bzpopmax bzpopmin del delex delifeq extend flushall flushdb function|delete
		function|flush getdel hdel hgetdel hpersist lease|renew lease|revoke lmpop lpop lrem ltrim move persist pfcount pickdone rpop
		script|flush spop srem swapdb unlink unlock unschedule xack xackdel xdel xdelex xgroup|delconsumer xgroup|destroy xgroup|setid
		poolforget poolretire poolundrain queuediscard queueresume queueretry xtrim zmpop zpopmax zpopmin zrem zremrangebylex zremrangebyrank zremrangebyscore publish spublish`,
	"one record for each key, pool member or item": "expire expireat pexpire pexpireat getex xcfgset pickmark nack deadletter",
	"the coordination reserve":                     "lease|grant lock pick pooldrain queuelimit queuepause reserve script|load",
	"the limits on records":                        "poolfail",
	"the commands that they run":                   "evalsha fcall fence lease|do once",
}

func TestEveryWriteHasAGrowthLimit(t *testing.T) {
	var known []string
	for _, call := range growingCalls {
		known = append(known, strings.ToLower(strings.Fields(call)[0]))
	}
	for _, names := range boundedWrites {
		known = append(known, strings.Fields(names)...)
	}
	table := fullTable(t)
	for _, s := range table.All() {
		for _, spec := range append([]*core.Spec{s}, table.Subs(s.Name)...) {
			if spec.Data != nil && spec.Flags&(core.Write|core.DenyOOM) == core.Write && !slices.Contains(known, spec.Name) {
				t.Errorf("%s needs DenyOOM, or a place in growingCalls or boundedWrites", spec.Name)
			}
		}
	}
}

func TestWritesWithoutHeadroom(t *testing.T) {
	for _, call := range growingCalls {
		call, runs := strings.CutPrefix(call, "+")
		for _, version := range []int{features.V3, features.V4} {
			r, untouched := newReplica(t, version), newReplica(t, version)
			data := headroomData
			if words := strings.Fields(call); words[0] == "EVAL" {
				data += "; SCRIPT LOAD " + words[1]
			}
			r.run(data, 3, "")
			untouched.run(data+"; DEL absent", 3, "")
			reply := r.apply(commands.Request{Full: true, Shortage: core.HeadroomFull, Command: strings.Fields(call)}.Encode()...)
			switch {
			case runs || version < features.V4:
				if reply.IsError() {
					t.Errorf("%s at version %d: %s", call, version, reply.Str)
				}
			case !strings.HasPrefix(reply.Str, "OOM "):
				t.Errorf("%s: %v, want OOM", call, reply)
			case r.Hash() != untouched.Hash():
				t.Errorf("%s was refused, but changed the state", call)
			}
		}
	}
}
