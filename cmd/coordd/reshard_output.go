package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/reshardplan"
	"coordd/ring"
)

// reshardStallNotice is how long a move must be held up before the cause is shown. Elections
// in new groups are normal.
const reshardStallNotice = 3 * time.Second

func formatPreview(p reshardplan.Preview) string {
	if len(p.Moves) == 0 {
		return fmt.Sprintf("The cluster already has %s: nothing to move.\n", countOf(p.Groups, "group"))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Plan: reshard from %d to %s\n", p.CurrentGroups, countOf(p.Groups, "group"))
	slots, keys := 0, 0
	for _, m := range p.Moves {
		fmt.Fprintf(&b, "  group %d -> %d: %s, %s\n", m.From, m.To, countOf(m.Slots.Len(), "slot"), countOf(m.Keys, "key"))
		slots, keys = slots+m.Slots.Len(), keys+m.Keys
	}
	fmt.Fprintf(&b, "%d of %d slots move, with %s.\n", slots, ring.Slots, countOf(keys, "key"))
	if p.FullReplication && p.Groups > p.CurrentGroups {
		b.WriteString("Every node holds every group. More groups add capacity only with: coordd cluster replicas N\n")
	}
	if p.Groups > 1 {
		b.WriteString(formatCrossSlot(p.CrossSlot))
	}
	for _, addr := range p.Uncounted {
		fmt.Fprintf(&b, "Warning: %s did not answer, so its commands are not counted.\n", remote.Printable(addr))
	}
	if len(p.NoClusterPort) > 0 {
		fmt.Fprintf(&b, "Cluster clients will send all commands to one node until --cluster-port is set on: %s\n",
			remote.Printable(strings.Join(p.NoClusterPort, ", ")))
	}
	return b.String()
}

func formatCrossSlot(counts []reshardplan.CrossSlot) string {
	const limits = "This check cannot foresee two failures: a call that copies over 16 MB between groups,\n" +
		"and a script that does not find its undeclared keys in time. A common {hash tag} avoids both.\n"
	if len(counts) == 0 {
		return "No call since the nodes started is known to fail after the reshard.\n" + limits
	}
	var b strings.Builder
	b.WriteString("Warning: these calls since the nodes started can fail after the reshard:\n")
	for _, c := range counts {
		fmt.Fprintf(&b, "  %s: %s", remote.Printable(strings.ToUpper(c.Command)), countOf(c.Count, "call"))
		if len(c.Example) > 0 {
			fmt.Fprintf(&b, ", for example on %.60q", c.Example)
		}
		b.WriteByte('\n')
	}
	b.WriteString("On a cluster port and with --redirect yes, keys that are used together\n" +
		"need a common {hash tag}. On every connection, send LOCKSCAN and its like, FLUSHDB and its like, and\n" +
		"LEASE commands other than DO outside MULTI and scripts.\n")
	return b.String() + limits
}

func reshardOutcome(p reshardplan.Plan) string {
	if p.Cancelled {
		return fmt.Sprintf("the reshard was cancelled after %d of %d slots; reshard again to finish it or to go back", p.MovedSlots, p.TotalSlots)
	}
	return fmt.Sprintf("done: %s moved, and the cluster has %s", countOf(p.MovedSlots, "slot"), countOf(p.Groups, "group"))
}

func countOf[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

// reshardProgress prints a line for each move and for each lasting delay.
type reshardProgress struct {
	out     io.Writer
	moveID  uint64
	healthy time.Time // when the plan last had no error
	shown   string    // the error last printed
}

func (r *reshardProgress) show(p reshardplan.Plan, now time.Time) {
	if p.MoveID != r.moveID {
		r.moveID, r.healthy = p.MoveID, now
		fmt.Fprintf(r.out, "%3d%% (%d/%d slots), moving from group %d to %d\n",
			100*p.MovedSlots/max(1, p.TotalSlots), p.MovedSlots, p.TotalSlots, p.Move.From, p.Move.To)
	}
	if p.Error == "" {
		r.healthy, r.shown = now, ""
	} else if p.Error != r.shown && now.Sub(r.healthy) >= reshardStallNotice {
		r.shown = p.Error
		fmt.Fprintln(r.out, "waiting:", remote.Printable(strings.ReplaceAll(p.Error, "\n", "; ")))
	}
}
