package admin

import (
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store/hll"
)

// selfTests are commands that look at no data.
var selfTests = []core.Spec{
	{Name: "pfselftest", Arity: 1, Flags: core.Admin, Since: "2.8.9", Summary: "Tests the accuracy of the HyperLogLog implementation.", Conn: pfSelfTest},
}

func pfSelfTest(*core.Client, []string) resp.Reply {
	if err := hll.SelfTest(); err != nil {
		return resp.Error("ERR TESTFAILED " + err.Error())
	}
	return resp.OK
}
