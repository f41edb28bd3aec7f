package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/health"
)

const statusHelp = `Show the nodes and Raft groups of a running cluster, and how many more node failures it
tolerates. Any node can answer, even without a quorum. Lag is counted in log entries.
With several groups, it also shows what share of the last minute's commands needed more
than one, alone or with their pipeline or transaction.

The exit status is 0 while every group has a leader and a quorum, and 1 otherwise.
An ACL user needs the permission +cluster|status.`

const (
	statusTimeout = 5 * time.Second
	electionWait  = 3 * time.Second // how long a group with a quorum gets to elect a leader
)

func statusCommand() *cobra.Command {
	opts := remote.Options{Timeout: statusTimeout}
	cmd := &cobra.Command{
		Use: "status", Short: "Show the health of a running cluster", Long: statusHelp, Args: noArguments,
		Example: "  coordd status --addr db1:6379,db2:6379\n  coordd status --json | jq .failure_tolerance",
		RunE:    func(cmd *cobra.Command, _ []string) error { return runStatus(cmd.Context(), &opts, cmd.OutOrStdout()) },
	}
	opts.AddFlags(cmd.Flags())
	return cmd
}

func runStatus(ctx context.Context, opts *remote.Options, stdout io.Writer) error {
	conn, err := opts.DialAnyVersion(ctx)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("the node is not running, or is still waiting to form or join a cluster: %w", err)
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	report, err := fetchStatus(conn)
	if err == nil {
		report, err = awaitElections(conn, report)
	}
	if err != nil {
		return err
	}
	if opts.JSON {
		err = remote.WriteJSON(stdout, report)
	} else {
		err = printStatus(stdout, report)
	}
	if err == nil && report.State == health.Unavailable {
		return reportedError{fmt.Errorf("the cluster is unavailable: %s", remote.Printable(strings.Join(report.Problems, "; ")))}
	}
	return err
}

// awaitElections returns a newer report if groups that have a quorum are still without a leader.
func awaitElections(conn *remote.Conn, report health.Report) (_ health.Report, err error) {
	for start := time.Now(); err == nil && slices.ContainsFunc(report.Groups, electing) && time.Since(start) < electionWait; {
		time.Sleep(100 * time.Millisecond)
		report, err = fetchStatus(conn)
	}
	return report, err
}

func electing(g health.Group) bool { return !g.Available && g.HealthyVoters >= g.Quorum }

func fetchStatus(conn *remote.Conn) (report health.Report, err error) {
	reply, err := conn.Call("CLUSTER", "STATUS")
	if err != nil {
		return report, err
	}
	if err := json.Unmarshal([]byte(reply.Str), &report); err != nil {
		return report, fmt.Errorf("%s sent an invalid status report: %w", conn.Addr, err)
	}
	return report, nil
}

func printStatus(stdout io.Writer, r health.Report) error {
	w := remote.NewTable(stdout)
	row := w.Line
	row("Cluster:", r.ClusterID)
	row("State:", r.State+toleranceText(r))
	row("Feature version:", r.FeatureVersion)
	row("Replicas:", replicasText(r))
	for _, text := range passwordTexts(r.Nodes) {
		row("Password:", text)
	}
	if n := fullestDisk(r.Nodes); n != nil {
		row("Fullest disk:", fmt.Sprintf("%s (%s)", n.Disk, n.Name()))
	}
	if text := acrossGroupsText(r); text != "" {
		row("Across groups:", text)
	}
	if r.Reshard != nil {
		row("Resharding:", reshardSummary(*r.Reshard))
	}
	for _, problem := range r.Problems {
		row("Problem:", problem)
	}
	for _, n := range r.Nodes {
		if n.Warning != "" {
			row("Warning:", "node "+n.Name()+": "+n.Warning)
		}
	}
	row()
	row("NODE", "ADDRESS", "STATE", "ROLE", "LEADS", "LAG", "VERSION", "UPTIME", "ZONE", "HOSTS")
	for _, n := range r.Nodes {
		state, role, lag, uptime := "down", "", "", ""
		if n.Up {
			state, role = "up", n.Role
		}
		if n.Drained {
			state += ",drained"
		}
		if n.Lag != nil {
			lag = strconv.FormatUint(*n.Lag, 10)
		}
		if n.UptimeSeconds != nil {
			uptime = (time.Duration(*n.UptimeSeconds) * time.Second).String()
		}
		row(n.ID, cmp.Or(n.Addr, n.PeerAddr), state, role, health.FormatIDs(n.Leads), lag, n.Version, uptime, n.Zone, health.FormatIDs(n.Hosts))
	}
	row()
	row("GROUP", "SLOTS", "LEADER", "TERM", "COMMIT", "VOTERS", "TOLERATES", "NODES")
	for _, g := range r.Groups {
		slots, leader := strconv.Itoa(g.SlotCount()), ""
		if g.ID == 0 {
			slots = "(registry)"
		}
		if n := r.Node(g.Leader); n != nil {
			leader = n.Name()
		}
		row(g.ID, slots, leader, g.Term, g.Commit, fmt.Sprintf("%d/%d", g.HealthyVoters, g.Voters), g.FailureTolerance, votersText(r, g))
	}
	row()
	row("LEADS and HOSTS are group IDs; group 0 is the registry.")
	return w.Flush()
}

// passwordTexts says whether clients have to log in. It names the nodes if they differ, or if some that are up do not say.
func passwordTexts(nodes []health.Node) (texts []string) {
	names := map[string][]string{}
	complete := true
	for _, n := range nodes {
		if n.Password == nil {
			complete = complete && !n.Up
			continue
		}
		text := "none"
		if n.Password.Required {
			text = "required"
		}
		text += " (" + n.Password.Source + ")"
		names[text] = append(names[text], n.Name())
	}
	for _, text := range slices.Sorted(maps.Keys(names)) {
		if len(names) > 1 || !complete {
			text += " on " + strings.Join(names[text], ", ")
		}
		texts = append(texts, text)
	}
	return texts
}

// acrossGroupsText gives the share of recent commands that needed several groups. It is "" if there
// is only one data group, or if no node counts them.
func acrossGroupsText(r health.Report) string {
	owners := 0
	for _, g := range r.Groups {
		owners += min(len(g.Slots), 1)
	}
	var sum health.Traffic
	counted := 0
	for _, n := range r.Nodes {
		if n.LastMinute != nil {
			sum.Commands += n.LastMinute.Commands
			sum.AcrossGroups += n.LastMinute.AcrossGroups
			counted++
		}
	}
	if owners < 2 || counted == 0 {
		return ""
	}
	percent := 100 * float64(sum.AcrossGroups) / float64(max(sum.Commands, 1))
	text := fmt.Sprintf("%.1f%% of commands in the last minute (%d of %d)", percent, sum.AcrossGroups, sum.Commands)
	if counted < len(r.Nodes) {
		text += fmt.Sprintf(", on %d of %d nodes", counted, len(r.Nodes))
	}
	return text
}

// fullestDisk returns the node that has the least disk space to spare, or nil if none is known.
func fullestDisk(nodes []health.Node) (fullest *health.Node) {
	spare := func(n *health.Node) int64 { return n.Disk.FreeBytes - n.Disk.RequiredBytes }
	for i := range nodes {
		if n := &nodes[i]; n.Disk != nil && (fullest == nil || spare(n) < spare(fullest)) {
			fullest = n
		}
	}
	return fullest
}

// votersText lists a group's voters, with + before future ones and - before those that leave.
func votersText(r health.Report, g health.Group) string {
	if len(g.Assigned)+len(g.Adding) == 0 {
		return "all"
	}
	var names []string
	for _, n := range r.Nodes {
		switch {
		case slices.Contains(g.Adding, n.ID):
			names = append(names, "+"+n.Name())
		case slices.Contains(g.Removing, n.ID):
			names = append(names, "-"+n.Name())
		case g.Assigned == nil || slices.Contains(g.Assigned, n.ID):
			names = append(names, n.Name())
		}
	}
	return strings.Join(names, ",")
}

func reshardSummary(p health.Reshard) string {
	text := fmt.Sprintf("%d of %d slots moved, now from group %d to %d; target group count %d", p.MovedSlots, p.TotalSlots, p.From, p.To, p.Groups)
	if p.Cancelled {
		text += ", cancelling"
	}
	return text
}

func toleranceText(r health.Report) string {
	switch {
	case r.State == health.Unavailable:
		return ""
	case r.FailureTolerance == 1:
		return ", tolerates 1 more failure"
	}
	return fmt.Sprintf(", tolerates %d more failures", r.FailureTolerance)
}
