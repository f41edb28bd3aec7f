package script

import (
	"coordd/commands/core"
	"coordd/commands/script/lua"
	"coordd/resp"
)

// The fixed limits of feature version 1.
var (
	limitsV1     = lua.Limits{Steps: 20_000_000, Bytes: 128 << 20}
	loadLimitsV1 = lua.Limits{Steps: 2_000_000, Bytes: 32 << 20}
)

const stepsPerCallV1 = 20

// meteredV1 runs a data command, which pays for the whole size of its keys.
func (r *run) meteredV1(m *lua.Machine, spec *core.Spec, args []string) resp.Reply {
	writes := spec.Flags&core.Write != 0
	if writes {
		r.tx.Grown(size(args)) // the program may have made them
	}
	before := r.charge(m, spec, args)
	reply := r.execute(m, spec, args)
	if writes {
		m.Alloc(max(0, r.weigh(spec, args).size()-before))
	}
	return reply
}
