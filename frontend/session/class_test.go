package session

import (
	"strings"
	"testing"

	"coordd/commands"
	leasestate "coordd/commands/state/lease"
)

func TestOnlyALockUnderALeaseIsARenewal(t *testing.T) {
	table := commands.NewTable(append(commands.DataGroups(), leasestate.Commands(leasestate.Config{}))...)
	for line, want := range map[string]bool{"LEASE DO 1 lock l me 1000": true, "LEASE DO 1 SET lock v": false} {
		args := strings.Fields(line)
		spec, _ := table.Resolve(args)
		if got := renewalOf(table, spec, args) != noRenewal; got != want {
			t.Errorf("%s: renewal is %v, want %v", line, got, want)
		}
	}
}
