package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/server/standalone"
)

const restoreHelp = `Create the first node of a new cluster from a backup FILE, or from standard input
if FILE is -.

DIR must be empty or missing. If the file is damaged or the command is
interrupted, nothing is changed. Restore on one machine only, start that node,
and add the others with --join on new data directories.

The cluster gets a new ID and the backup's number of groups. Its fencing tokens
exceed those of the old cluster. Stop the old nodes first: the two clusters would
grant the same lock independently.

Jobs that were waiting or running at the time of the backup run again, and so do
schedules that have become due since. The command lists them by queue.`

func restoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "restore --dir DIR FILE", Short: "Create a new cluster from a backup", Long: restoreHelp, Args: onePath("a backup file"),
		Example: "  coordd restore --dir ./restored coordd.backup\n  coordd serve --dir ./restored",
	}
	dir := cmd.Flags().String("dir", "", "data directory `DIR` to create")
	raftLog := cmd.Flags().String("raft-log", "wal", "Raft log `FORMAT` that the node will run with: wal or bolt")
	pause := cmd.Flags().Bool("pause-queues", false, "pause every queue, so that no job runs before you resume it")
	asJSON := cmd.Flags().Bool("json", false, "print the result as JSON")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *dir == "" {
			return usagef(cmd, "coordd restore needs --dir")
		}
		if *raftLog != "wal" && *raftLog != "bolt" {
			return usagef(cmd, "--raft-log: %q is not wal or bolt", *raftLog)
		}
		restore := standalone.Restore
		if *pause {
			restore = standalone.RestorePaused
		}
		var result *standalone.Restored
		if _, err := readBackup(cmd, args[0], func(r io.Reader) (err error) {
			result, err = restore(*dir, *raftLog, r)
			return err
		}); err != nil {
			return fmt.Errorf("cannot restore %s: %w", args[0], err)
		}
		for _, warning := range result.Warnings {
			cmd.PrintErrln("warning:", warning)
		}
		if *asJSON {
			return remote.WriteJSON(cmd.OutOrStdout(), result)
		}
		cmd.Println("restored", describeBackup(result.Backup))
		if result.Password != "" {
			cmd.Println(result.Password)
		}
		printRestoredQueues(cmd, result, *pause)
		cmd.Printf("next: coordd serve --dir %s --raft-log %s, then start the other nodes with --join on new directories\n", *dir, *raftLog)
		return nil
	}
	return cmd
}

// readBackup passes a file to read, with progress, and returns the bytes read. An interrupt
// makes the reader fail, even while it waits for standard input.
func readBackup(cmd *cobra.Command, path string, read func(io.Reader) error) (int64, error) {
	pipe, feed := io.Pipe()
	defer pipe.Close()
	progress := remote.NewProgress(cmd.ErrOrStderr())
	defer progress.Clear()
	meter := &transferMeter{show: func(done int64) { progress.Update("received %s", remote.Bytes(done)) }}
	input := cmd.InOrStdin()
	if path != stdio {
		f, err := os.Open(path)
		if err != nil {
			return 0, err
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil && info.Size() > 0 {
			meter.show = func(done int64) { progress.Update("read %s of %s", remote.Bytes(done), remote.Bytes(info.Size())) }
		}
		input = f
	}
	defer context.AfterFunc(cmd.Context(), func() { feed.CloseWithError(errors.New("interrupted")) })()
	go func() { // ends at the first write after pipe is closed
		_, err := io.Copy(feed, input)
		feed.CloseWithError(err)
	}()
	err := read(io.TeeReader(pipe, meter))
	return meter.done, err
}
