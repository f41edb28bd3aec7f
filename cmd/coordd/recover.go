package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"coordd/raftfsm"
	"coordd/server/standalone"
)

func checkCommand() *cobra.Command {
	return &cobra.Command{
		Use: "check DIR", Short: "Verify the data directory of a stopped node", Long: checkHelp, Args: oneDirectory,
		RunE: func(cmd *cobra.Command, args []string) error { return runCheck(args[0], cmd.OutOrStdout()) },
	}
}

func oneDirectory(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || args[0] == "" {
		return usagef(cmd, "%s needs a data directory", cmd.CommandPath())
	}
	return noArguments(cmd, args[1:])
}

func runCheck(dir string, stdout io.Writer) error {
	findings, err := standalone.Check(dir)
	if err != nil {
		return err
	}
	printFindings(stdout, findings)
	switch {
	case raftfsm.Healthy(findings):
		fmt.Fprintln(stdout, "the data directory is healthy")
		return nil
	case raftfsm.Startable(findings):
		return fmt.Errorf("data directory %s is damaged, but no data is lost and a node can start on it; check the disk", dir)
	}
	return fmt.Errorf("data directory %s is damaged; see coordd help recover", dir)
}

func printFindings(w io.Writer, findings []raftfsm.Finding) {
	for _, f := range findings {
		mark := "ok "
		if f.Bad {
			mark = "BAD"
		}
		fmt.Fprintf(w, "%s  %s: %s\n", mark, f.Path, f.Text)
	}
}

const recoverWarning = `
Recovery turns this directory into a new single-node cluster:
  - Acknowledged writes that this node did not receive are lost, as is anything
    marked BAD above. Unacknowledged writes may be present.
  - Data on other nodes is not used. Stop here if a majority can be started, or
    if another node has a higher log index.
  - The node and the cluster get new IDs. Start this node, then add others with
    --join on empty directories. Do not restart the old nodes: they cannot join,
    but clients might keep using them.
The old files are kept in a subdirectory.
`

func recoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "recover DIR", Short: "Rebuild a cluster from one node after losing the majority", Long: recoverHelp, Args: oneDirectory,
	}
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		backup, err := standalone.Recover(args[0], func(findings []raftfsm.Finding) error {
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
		return err
	}
	return cmd
}
