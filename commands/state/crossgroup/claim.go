package crossgroup

import (
	"coordd/commands"
)

// Entry is how a claim enters the queues.
type Entry uint8

// The kinds of Entry. The values are in logs.
const (
	InTurn    Entry = iota // it waits for older ones
	IfFree                 // it leaves nothing behind unless it is granted at once
	Extending              // the same, but ahead of all that wait: it has keys out of order already
	Entered                // not at all, since a hold step was granted
)

// Claim asks a group for keys, in Hold or Decide.
type Claim struct {
	Terms
	Entry   Entry
	Age     int64 // of the request, in milliseconds
	Watched []commands.Watched
	Probes  []commands.Call

	// With V4.
	// Seen is the reading of the other groups, for the decider. It fixes a time if Timed is set, and
	// refuses the transaction if Untorn is set and the reading is torn.
	Seen          Reading
	Timed, Untorn bool

	// From feature version 9. Try has the decider run its part on trial, after the others have Used so much.
	Try  bool
	Used commands.Usage
	// StopsExpiry is for a claim on All keys; see expiry_stop.go. From feature version 9.
	StopsExpiry bool
}

func (cl *Claim) fields(c *codec) {
	cl.Terms.fields(c)
	number(c, &cl.Entry)
	number(c, &cl.Age)
	list(c, &cl.Watched, c.watched)
	list(c, &cl.Probes, c.call)
	if cl.V4 {
		number(c, &cl.Seen.Now)
		number(c, &cl.Seen.Deadline)
		c.flags(&cl.Timed, &cl.Untorn, &cl.Try, &cl.StopsExpiry)
	}
	if cl.Try {
		number(c, &cl.Used.Steps)
		number(c, &cl.Used.Bytes)
	}
}
