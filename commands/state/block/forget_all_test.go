package block

import (
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

func TestForgetAll(t *testing.T) {
	for _, s := range []*script{newScript(t), newScriptV1(t)} {
		s.run("a wait BLPOP k 0", "coordd.wait n2 1 2 BLMOVE k l LEFT RIGHT 0", "c wait BLPOP k 0", "coordd.wait n2 1 4 BLPOP l 0",
			"RPUSH k delivered x y z", "a claim", "c claim",
			"LOCK m reader 9000 SHARED", "e wait LOCK m writer 9000 WAIT 9000", "coordd.wait n2 1 6 LOCK m behind 9000 WAIT 9000 SHARED")
		var lines []string
		s.engine.View(0, 0, 0, &core.Spec{Flags: core.Read, Data: func(tx *store.Tx, _ []string) resp.Reply {
			for _, args := range ForgetAll(tx) {
				lines = append(lines, strings.Join(args, " "))
			}
			return resp.OK
		}}, nil)
		s.run(append(lines, "UNLOCK m reader")...)
		s.expect("[x y z]; [k]", "?LRANGE k 0 -1", "?KEYS *")
		s.checkEmpty()
	}
}
