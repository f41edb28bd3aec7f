package fence

import (
	"fmt"

	"coordd/commands/errs"
	"coordd/resp"
)

// errFenced is the reply to a stale token. The FENCED prefix is used for nothing
// else, because clients must stop writing when they see it.
func errFenced(token, newest uint64, name string) resp.Reply {
	return resp.Error(fmt.Sprintf("FENCED token %d is older than %d, the newest seen for %s", token, newest, errs.Printable(name)))
}

// errNotHeld is the reply for a token that holds nothing, under a name without a record.
func errNotHeld(token uint64, name string) resp.Reply {
	return resp.Error(fmt.Sprintf("FENCED token %d does not hold the lock %s: it has expired or does not exist", token, errs.Printable(name)))
}

// errFencedUnknown is the reply for a name without a record, up to feature version 5.
func errFencedUnknown(token uint64, name string) resp.Reply {
	return resp.Error(fmt.Sprintf("FENCED token %d does not hold the lock %s now, and nobody can tell who has held it since", token, errs.Printable(name)))
}
