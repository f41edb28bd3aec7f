package session

import (
	"cmp"

	"coordd/commands"
)

// outage is the failure of a command for lack of a quorum. The later commands that had arrived by then must not
// run ahead of it, so those that need one of its groups fail at once.
type outage struct {
	err    error // nil if there is none
	groups commands.GroupSet
	input  markedInput // nil for the parts of a single command
}

// markedInput tells the commands that had arrived at some time from later ones. *resp.Conn implements it.
type markedInput interface {
	MarkInput()
	InputMarked() bool
}

// add must precede the reply to the command that has failed. It may block.
func (o *outage) add(groups commands.GroupSet, err error) {
	isNew := o.err == nil || groups&^o.groups != 0
	o.err = cmp.Or(o.err, err)
	o.groups |= groups
	if isNew && o.input != nil {
		o.input.MarkInput()
	}
}

// covers reports whether a command on some groups must fail. One that has none finds its groups later.
func (o *outage) covers(groups commands.GroupSet) bool {
	return o.groups == commands.AllGroups || o.groups&groups != 0
}

// coversAll reports whether none of the groups is left.
func (o *outage) coversAll(groups commands.GroupSet) bool { return groups&^o.groups == 0 }

// expire ends the outage if the commands that are being served have arrived after it.
func (o *outage) expire() {
	if o.err != nil && !o.input.InputMarked() {
		o.err, o.groups = nil, 0
	}
}

// stoppedByFailure returns the groups that any failure stops. On an ordered connection those are all.
func (x *executor) stoppedByFailure() commands.GroupSet {
	if x.keepsOrder() {
		return commands.AllGroups
	}
	return x.leaderless()
}

func (x *executor) leaderless() (groups commands.GroupSet) {
	for group := range x.router.Owned {
		if !x.node.Replication.HasLeader(group) {
			groups |= 1 << group
		}
	}
	return groups
}
