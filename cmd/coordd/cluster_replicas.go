package main

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/health"
)

const replicasHelp = `Sets the number of nodes that hold each group, including its leader, and returns
when the replicas have moved. N is 1 to 9, or "all" for every node. 3 tolerates
one failure and 5 tolerates two. Without N, it shows the current number.
At a terminal, it asks before lowering the number to 1 or 2.

The cluster moves the replicas by itself, so interrupting this command does not
stop them. The value overrides the --replicas setting of every node.`

const (
	replicasPoll = 200 * time.Millisecond
	outageLimit  = 30 * time.Second // after which the command stops waiting for an unavailable cluster
)

func replicasCommand(opts *remote.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use: "replicas [N|all]", Short: "Show or set the number of nodes that hold each group", Long: replicasHelp,
		Example: "  coordd cluster replicas --addr a:6379 3", ValidArgsFunction: cobra.NoFileCompletions,
	}
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return usagef(cmd.Parent(), "replicas takes one number, or all")
		}
		if len(args) == 1 && !*yes && isForegroundTerminal(cmd.InOrStdin()) && isForegroundTerminal(cmd.ErrOrStderr()) {
			if err := confirmFewReplicas(cmd, opts, args[0]); err != nil {
				return err
			}
		}
		return runReplicas(cmd, opts, args)
	}
	return cmd
}

// confirmFewReplicas asks before a reduction after which no node may fail. It has its own
// connection, because the answer may outlast the server's idle timeout.
func confirmFewReplicas(cmd *cobra.Command, opts *remote.Options, count string) error {
	risk := map[int]string{
		1: "With 1 replica, a node that is down takes its keys with it, and a lost disk loses them.",
		2: "With 2 replicas, a group is unavailable while either of its nodes is down.",
	}
	n, _ := strconv.Atoi(count)
	if risk[n] == "" {
		return nil
	}
	conn, err := opts.Dial(cmd.Context())
	if err != nil {
		return err
	}
	report, err := fetchStatus(conn)
	conn.Close()
	if err != nil || n >= min(cmp.Or(report.Replicas, len(report.Nodes)), len(report.Nodes)) {
		return err
	}
	cmd.PrintErrf("Now: %s.\n%s\n", replicasText(report), risk[n])
	return confirm(cmd, cmd.ErrOrStderr())
}

func runReplicas(cmd *cobra.Command, opts *remote.Options, args []string) error {
	conn, err := opts.Dial(cmd.Context())
	if err != nil {
		return err
	}
	defer conn.Close()
	report, err := fetchStatus(conn) // also checks the permission before anything changes
	if err == nil && len(args) == 1 {
		report, err = setReplicas(conn, args[0], remote.NewProgress(cmd.ErrOrStderr()))
	}
	if err != nil {
		return err
	}
	printProblems(cmd.ErrOrStderr(), report)
	if opts.JSON {
		return remote.WriteJSON(cmd.OutOrStdout(), map[string]any{"replicas": report.Replicas, "rebalancing": report.Rebalancing})
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "replicas: %s\ncluster: %s\n", replicasText(report), remote.Printable(report.State)+toleranceText(report))
	return err
}

// setReplicas returns the first report in which nothing is left to move.
func setReplicas(conn *remote.Conn, count string, progress *remote.Progress) (health.Report, error) {
	defer progress.Clear()
	if _, err := conn.Call("CLUSTER", "REPLICATION-FACTOR", count); err != nil {
		return health.Report{}, err
	}
	for available := time.Now(); ; time.Sleep(replicasPoll) {
		report, err := fetchStatus(conn)
		if err == nil && report.State != health.Unavailable {
			if available = time.Now(); !report.Rebalancing {
				return report, nil
			}
		} else if err != nil || time.Since(available) > outageLimit {
			err = cmp.Or(err, errors.New(remote.Printable(strings.Join(report.Problems, "; "))))
			return report, fmt.Errorf("the number is set, but replicas may still have to move: %w", err)
		}
		progress.Update("replicas: %s", replicasText(report))
	}
}

func replicasText(r health.Report) string {
	text := "every group on all nodes"
	if r.Replicas > 0 {
		text = fmt.Sprintf("%d per group", r.Replicas)
	}
	if r.Replicas > len(r.Nodes) {
		text += fmt.Sprintf(" (%d until more nodes join)", len(r.Nodes))
	}
	var moving []int
	for _, g := range r.Groups {
		if len(g.Adding)+len(g.Removing) > 0 {
			moving = append(moving, g.ID)
		}
	}
	if r.Rebalancing {
		text += ", rebalancing"
	}
	if len(moving) > 0 {
		text += " (groups: " + health.FormatIDs(moving) + ")"
	}
	return text
}

var stillLeaving = regexp.MustCompile(`node (\w+) (?:has not left|is marked as drained)`)

// handingOver returns the ID of a node whose removal or drain timed out with err while its replicas
// are being copied, or "".
func handingOver(conn *remote.Conn, err error) string {
	match := stillLeaving.FindStringSubmatch(err.Error())
	if match == nil {
		return ""
	}
	report, err := fetchStatus(conn)
	if err != nil || report.Replicas == 0 || slices.ContainsFunc(report.Groups, func(g health.Group) bool { return g.HealthyVoters < g.Quorum }) {
		return ""
	}
	return match[1]
}
