// Package minserver tells whether a server is recent enough for the Go client and the command line.
// The Python and Node packages ask in the same way.
package minserver

import (
	"errors"
	"strings"
)

// Probe is a command that came with coordd 0.9.0. Sent without arguments, it runs nothing, and its
// refusal says whether the server's binary has it. Unlike INFO, that needs no permission and leaves
// no entry in ACL LOG. Nor does it depend on a leader, or on how far a node has replayed its log.
const Probe = "QUEUEFIND"

// ErrTooOld means that a server does not know Probe, or that its cluster does not allow what came with it.
// A Sentinel port does not know Probe either.
var ErrTooOld = errors.New("the server is not coordd 0.9.0 or later, or is held below feature version 9; " +
	"upgrade it (or, if this is a Sentinel port, use the ordinary port)")

// Verdict turns the error of Probe into nil or ErrTooOld. An error that tells neither is returned as it is.
func Verdict(err error) error {
	switch {
	case err == nil, strings.Contains(err.Error(), "ERR wrong number of arguments"):
		return nil
	case strings.Contains(err.Error(), "ERR unknown command"):
		return ErrTooOld
	}
	return err
}
