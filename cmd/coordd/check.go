package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/raftfsm"
	"coordd/server/standalone"
)

const checkFileHelp = `

Given a backup FILE, or - for standard input, verifies its checksums and decodes
every key. The exit status is 0 if this version can restore it.`

func checkCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check DIR|FILE", Short: "Verify the data directory of a stopped node, or a backup", Long: checkHelp + checkFileHelp,
		Args: onePath("a data directory or a backup file"),
	}
	asJSON := cmd.Flags().Bool("json", false, "print the result as JSON")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if info, err := os.Stat(args[0]); args[0] == stdio || err == nil && !info.IsDir() {
			return checkBackup(cmd, args[0], *asJSON)
		}
		return checkDirectory(cmd.OutOrStdout(), args[0], *asJSON)
	}
	return cmd
}

// onePath accepts exactly one argument, described by what.
func onePath(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || args[0] == "" {
			return usagef(cmd, "%s needs %s", cmd.CommandPath(), what)
		} else if urlPassword.MatchString(args[0]) {
			return usagef(cmd, "%s needs %s, not a URL", cmd.CommandPath(), what)
		}
		return noArguments(cmd, args[1:])
	}
}

func checkBackup(cmd *cobra.Command, path string, asJSON bool) (err error) {
	report := backupReport{File: path, OK: true}
	report.Bytes, err = readBackup(cmd, path, func(r io.Reader) (err error) {
		report.BackupInfo, err = standalone.CheckBackup(r)
		return err
	})
	if err != nil {
		if asJSON {
			err = errors.Join(reportedError{err}, remote.WriteJSON(cmd.OutOrStdout(), map[string]any{"file": path, "ok": false, "error": err.Error()}))
		}
		return fmt.Errorf("%s: %w", path, err)
	}
	if asJSON {
		return remote.WriteJSON(cmd.OutOrStdout(), report)
	}
	cmd.Printf("ok   %s: %s\nthe backup is intact\n", path, describeBackup(report.BackupInfo))
	return nil
}

func checkDirectory(stdout io.Writer, dir string, asJSON bool) error {
	findings, err := standalone.Check(dir)
	startable := err == nil && raftfsm.Startable(findings)
	switch {
	case err != nil:
		err = withNodeDirectory(err, dir)
		if _, missing := os.Lstat(dir); errors.Is(missing, os.ErrNotExist) {
			err = fmt.Errorf("%w or backup: no such file or directory", err)
		}
	case !startable:
		err = fmt.Errorf("data directory %s is damaged; see coordd help recover", dir)
	case !raftfsm.Healthy(findings):
		err = fmt.Errorf("data directory %s is damaged, but no data is lost and a node can start on it; check the disk", dir)
	}
	if !asJSON {
		if printFindings(stdout, findings); err == nil {
			fmt.Fprintln(stdout, "the data directory is healthy")
		}
		return err
	}
	list := []map[string]any{}
	for _, f := range findings {
		list = append(list, map[string]any{"path": f.Path, "ok": !f.Bad, "text": f.Text})
	}
	report := map[string]any{"dir": dir, "ok": err == nil, "startable": startable, "findings": list}
	if err != nil {
		report["error"], err = err.Error(), reportedError{err}
	}
	return errors.Join(err, remote.WriteJSON(stdout, report))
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
