package script

import (
	"fmt"
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
)

// info is INFO with the fields that are the same on every node. Other sections are left
// out, as unknown ones are.
func (r *run) info(sections []string) resp.Reply {
	includesServer := func(name string) bool {
		return slices.Contains([]string{"server", "default", "all", "everything"}, strings.ToLower(name))
	}
	if len(sections) > 0 && !slices.ContainsFunc(sections, includesServer) {
		return resp.Verbatim("")
	}
	version, _ := apiVersionAt(r.tx).redisVersion()
	return resp.Verbatim(fmt.Sprintf("# Server\r\nredis_version:%s\r\nfeature_version:%d\r\nredis_mode:standalone\r\narch_bits:64\r\nserver_time_usec:%d\r\n",
		version, r.tx.FeatureVersion(), r.tx.Now()*1000))
}

// wait is WAIT, which does not block in a script. It counts no replicas, because nodes
// differ in what they know of each other.
func wait(args []string) resp.Reply {
	if _, ok := core.ParseInt(args[1]); !ok {
		return resputil.ErrNotInteger
	}
	switch timeout, ok := core.ParseInt(args[2]); {
	case !ok:
		return resp.Error("ERR timeout is not an integer or out of range")
	case timeout < 0:
		return resp.Error("ERR timeout is negative")
	}
	return resp.Int(0)
}
