package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/health"
)

const nodeArgumentHelp = `NODE is a node's id, a unique prefix of it (4 characters or more), or its client
or peer address. coordd status lists them. --addr can be any node.`

// nodeAction is a subcommand of coordd cluster. It runs the CLUSTER subcommand of the same name.
type nodeAction struct {
	name, short, long string
	doing, state, now string // progress line, state afterwards, and what that means
}

var nodeActions = []nodeAction{
	{
		name: "drain", short: "Move all leadership off a node",
		long: `Hands the node's Raft groups to other nodes and returns when it leads none. It
keeps voting and serving clients, and stays drained across restarts. Draining
the last node that could lead is refused.`,
		doing: "draining", state: "drained", now: "leads no group",
	},
	{
		name: "undrain", short: "Let a drained node lead again",
		long:  "Lets a drained node lead again.",
		doing: "undraining", state: "undrained", now: "can lead again",
	},
	{
		name: "remove", short: "Remove a node permanently",
		long: `Removes a running or dead node and returns when the cluster no longer needs it. A
running node then exits. A removal that would lose the quorum is refused.`,
		doing: "removing", state: "removed", now: "can be switched off",
	},
}

func clusterCommand() *cobra.Command {
	var opts remote.Options
	cmd := &cobra.Command{
		Use: "cluster", Short: "Manage nodes, replicas and groups", Args: noSubcommand,
		Example: "  coordd cluster drain --addr a:6379 b:6379",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return usagef(cmd, "expected drain, undrain, remove, replicas, reshard or locate")
		},
	}
	opts.AddFlags(cmd.PersistentFlags())
	cmd.Flags().AddFlagSet(cmd.PersistentFlags()) // normalizeFlags must know which take a value
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return flagError(cmd, err) })
	for _, action := range nodeActions {
		cmd.AddCommand(&cobra.Command{
			Use: action.name + " NODE", Short: action.short, Long: action.long + "\n\n" + nodeArgumentHelp,
			ValidArgsFunction: cobra.NoFileCompletions,
			RunE: func(sub *cobra.Command, args []string) error {
				if len(args) != 1 {
					return usagef(cmd, "%s takes one NODE: an id, id prefix or address", action.name)
				}
				return action.run(sub, &opts, args[0])
			},
		})
	}
	cmd.AddCommand(replicasCommand(&opts), reshardCommand(&opts), locateCommand(&opts))
	return cmd
}

func (a nodeAction) run(cmd *cobra.Command, opts *remote.Options, node string) error {
	conn, err := opts.Dial(cmd.Context())
	if err != nil {
		return err
	}
	defer conn.Close()
	progress := remote.NewProgress(cmd.ErrOrStderr())
	progress.Update("%s %s", a.doing, node)
	id, err := conn.Call("CLUSTER", a.name, node)
	for err != nil {
		leaving := handingOver(conn, err)
		if leaving == "" {
			break
		}
		progress.Update("moving the replicas of %s", node)
		id, err = conn.Call("CLUSTER", a.name, leaving)
	}
	progress.Clear()
	if id.Str == "ERR Unknown node "+node {
		err = fmt.Errorf("%w (give the ID or the client address that coordd status shows)", err)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", a.doing, remote.Printable(node), err)
	}
	if opts.JSON {
		return remote.WriteJSON(cmd.OutOrStdout(), map[string]string{"id": id.Str, "state": a.state})
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "node %s is %s and %s\n", remote.Printable(id.Str), a.state, a.now)
	return err
}

func printProblems(stderr io.Writer, report health.Report) {
	for _, problem := range report.Problems {
		fmt.Fprintln(stderr, "warning:", remote.Printable(problem))
	}
}
