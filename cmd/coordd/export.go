package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/atomicfile"
	"coordd/internal/rdb"
)

const exportHelp = `Write the keys and functions of a running cluster to an RDB file that Redis loads.
FILE may be - for standard output.

Reserved and delayed items go back into their lists. If the cluster has data that Redis
cannot hold, such as scheduled items, locks or leases, the export fails and lists it.
--skip-unsupported accepts that loss; coordd backup keeps everything.

The file has the oldest RDB version that holds the data. With --target, what that server
lacks is unsupported too, such as hash field TTLs before Redis 7.4.`

func exportCommand() *cobra.Command {
	var cluster remote.Options
	cmd := &cobra.Command{
		Use: "export FILE", Short: "Write a cluster's data to an RDB file for Redis", Long: exportHelp,
		Example: "  coordd export --addr 127.0.0.1:7001 --target redis-7.2 dump.rdb", Args: oneRDBFile,
	}
	cluster.AddFlags(cmd.Flags())
	var options migrate.ExportOptions
	cmd.Flags().BoolVar(&options.SkipUnsupported, "skip-unsupported", false, "leave out what Redis cannot hold, such as scheduled items, locks and member TTLs")
	cmd.Flags().StringVar(&options.Target, "target", "", "the `SERVER` that must load the file: "+strings.Join(rdb.TargetNames(), ", "))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := rdb.ParseTarget(options.Target); err != nil {
			return usagef(cmd, "%v", err)
		}
		return runExport(cmd, &cluster, options, args[0])
	}
	return cmd
}

func runExport(cmd *cobra.Command, cluster *remote.Options, options migrate.ExportOptions, path string) error {
	conn, err := cluster.Dial(cmd.Context())
	if err != nil {
		return err
	}
	defer conn.Close()
	progress := remote.NewProgress(cmd.ErrOrStderr())
	progress.Update("preparing the export")
	meter := &transferMeter{show: func(done int64) { progress.Update("exporting: %s", remote.Bytes(done)) }}
	var summary *rdb.Summary
	write := func(w io.Writer) (err error) {
		summary, err = migrate.Export(conn, options, io.MultiWriter(w, meter))
		return err
	}
	out := cmd.OutOrStdout()
	if path == "-" {
		err, out = write(out), cmd.ErrOrStderr()
	} else {
		err = atomicfile.Write(path, func(f *os.File) error { return write(f) })
	}
	progress.Clear()
	if err != nil {
		return err
	}
	if cluster.JSON {
		return remote.WriteJSON(out, summary)
	}
	for _, omitted := range summary.Omitted {
		fmt.Fprintln(out, "not exported:", remote.Printable(omitted.String()))
	}
	_, err = fmt.Fprintf(out, "exported %d keys and %d function libraries (%d items returned to their queues)\n%s: %s, RDB version %d, for %s\n",
		summary.Keys, summary.Functions, summary.Requeued, path, remote.Bytes(meter.done), summary.Version, cmp.Or(options.Target, rdb.LoadedBy(summary.Version)))
	return err
}
