package main

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"coordd/cmd/coordd/internal/remote"
	"coordd/resp"
	"coordd/server/standalone"
)

const backupHelp = `Write a compressed, checksummed backup of a running cluster to FILE, or to
standard output if FILE is -.

The backup holds every write acknowledged before it began: all groups and
databases, locks, fences, reservations, users and functions. Any node can serve
it. The user needs the DUMPALL command (in @admin) and read access to all keys.

An existing FILE is replaced only by a complete backup. See also coordd check,
coordd restore, and --backup-dir in coordd help serve.`

// stdio is the file name that stands for standard input or output.
const stdio = "-"

func backupCommand() *cobra.Command {
	var opts remote.Options
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Back up a running cluster to a file", Long: backupHelp, Args: onePath("the name of the file to write"),
		Example: "  coordd backup --addr 127.0.0.1:6379 coordd.backup",
		RunE:    func(cmd *cobra.Command, args []string) error { return runBackup(cmd, &opts, args[0]) },
	}
	opts.AddFlags(cmd.Flags())
	return cmd
}

func runBackup(cmd *cobra.Command, opts *remote.Options, path string) error {
	out := cmd.OutOrStdout()
	if f, ok := out.(*os.File); ok && path == stdio && term.IsTerminal(int(f.Fd())) {
		return usagef(cmd, "refusing to write a backup to a terminal")
	}
	conn, err := opts.DialAnyVersion(cmd.Context())
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.Send("DUMPALL", "STREAM"); err != nil { // buffered until the file is open
		return conn.Explain(err)
	}
	progress := remote.NewProgress(cmd.ErrOrStderr())
	meter := &transferMeter{show: func(done int64) { progress.Update("received %s", remote.Bytes(done)) }}
	src := io.TeeReader(&bulkReader{conn: conn}, meter)
	report := backupReport{File: path, OK: true}
	if path == stdio {
		report.BackupInfo, err = standalone.CopyBackup(out, src)
		out = cmd.ErrOrStderr()
	} else {
		report.BackupInfo, err = standalone.SaveBackup(path, src)
	}
	progress.Clear()
	if err != nil {
		return fmt.Errorf("backup failed: %w", err)
	}
	if report.Bytes = meter.done; opts.JSON {
		return remote.WriteJSON(out, report)
	}
	_, err = fmt.Fprintf(out, "wrote %s (%s): %s\n", path, remote.Bytes(meter.done), describeBackup(report.BackupInfo))
	return err
}

// backupReport is the JSON output for an intact backup.
type backupReport struct {
	File  string `json:"file"`
	OK    bool   `json:"ok"`
	Bytes int64  `json:"bytes"`
	standalone.BackupInfo
}

func describeBackup(b standalone.BackupInfo) string {
	return fmt.Sprintf("%s in %s, taken %s from cluster %.12s",
		countOf(b.Keys, "key"), countOf(len(b.Groups), "group"), b.Created.Format(time.RFC3339), remote.Printable(b.Cluster))
}

// bulkReader concatenates bulk string replies up to the first other reply.
type bulkReader struct {
	conn   *remote.Conn
	unread string
}

// Read implements io.Reader.
func (b *bulkReader) Read(p []byte) (int, error) {
	for b.unread == "" {
		switch reply, err := b.conn.Receive(); {
		case err != nil:
			return 0, b.conn.Explain(err)
		case reply.IsError():
			return 0, b.conn.Check(reply)
		case reply.Kind != resp.BulkKind:
			return 0, io.EOF
		default:
			b.unread = reply.Str
		}
	}
	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}
