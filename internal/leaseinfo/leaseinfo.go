// Package leaseinfo filters the reply of LEASE INFO, which both apply and the session assemble.
package leaseinfo

import (
	"slices"

	"coordd/resp"
)

// Hide removes the attachments whose keys a user may not read. judge is the user's commands.Judge.Judge, and
// read is the spec of a command that only reads its one key and needs no permission.
func Hide[Spec, Denial any](info resp.Reply, judge func(Spec, []string) (Denial, bool), read Spec) resp.Reply {
	if !info.IsError() {
		attached := &info.Elems[len(info.Elems)-1]
		attached.Elems = slices.DeleteFunc(attached.Elems, func(row resp.Reply) bool {
			_, ok := judge(read, []string{"", row.Elems[2].Str})
			return !ok
		})
	}
	return info
}
