package main

import (
	"bufio"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"coordd/raftfsm"
	"coordd/server/standalone"
)

const recoverWarning = `
Recovery turns this directory into a new single-node cluster:
  - Acknowledged writes that no directory above received are lost, as is
    anything marked BAD above. Unacknowledged writes may be present.
  - Data on other nodes is used only if given with --with. Stop here if a
    majority can be started, or if a node left out has a higher log index.
  - The node and the cluster get new IDs. Start this node, then add others with
    --join on new directories. Keep their old ones, but do not restart the old
    nodes: they cannot join, but clients might keep using them.
The old files are kept in a subdirectory.
`

func recoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "recover DIR", Short: "Rebuild a cluster from surviving nodes after losing the majority", Long: recoverHelp, Args: onePath("a data directory"),
	}
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	var opts standalone.RecoverOptions
	cmd.Flags().StringArrayVar(&opts.With, "with", nil, "also read the data directory `DIR` of another stopped node; may be repeated")
	cmd.Flags().BoolVar(&opts.AllowMissing, "allow-missing", false, "continue without the keys of groups that no directory holds")
	cmd.Flags().StringArrayVar(&opts.Drop, "drop", nil, "leave out the keys that match the glob `PATTERN`, except locks; may be repeated")
	cmd.Flags().Func("skip", "leave out `GROUP:ENTRY[:COMMAND[-LAST]]` of the log, as coordd check lists it; may be repeated", func(text string) error {
		skip, err := raftfsm.ParseSkip(text)
		opts.Skip = append(opts.Skip, skip)
		return err
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		backup, err := standalone.Recover(args[0], opts, func(findings []raftfsm.Finding) error {
			printFindings(cmd.OutOrStdout(), findings)
			cmd.Print(recoverWarning)
			if *yes {
				return nil
			}
			cmd.Print("Type recover to continue: ")
			if answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n'); strings.TrimSpace(answer) != "recover" {
				return errors.New("nothing was changed")
			}
			return nil
		})
		if err == nil {
			cmd.Printf("recovered; the old files are in %s\nnext: coordd serve --dir %s, with the addresses of this node and without --join and --bootstrap-expect\n", backup, args[0])
		}
		return withNodeDirectory(err, args[0])
	}
	return cmd
}
