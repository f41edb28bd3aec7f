package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/follow"
	"coordd/cmd/coordd/internal/migrate"
	"coordd/cmd/coordd/internal/remote"
)

const importHelp = `Copy the keys and functions of a Redis or Valkey RDB file into a running cluster.
FILE may be - for standard input.

The whole file is checked first. Nothing is written if it is damaged, holds a value
or function library that coordd cannot store or a key that already exists, or if a
permission is missing.

Data from a Redis after 8.10 or a Valkey after 9.1 is imported with a warning, unless it
has a type or opcode that is new or may have changed. The error then names it.`

// importFlags are the options of coordd import.
type importFlags struct {
	cluster remote.Options
	migrate.Options
	dryRun bool
	source follow.Source
	follow bool
	resume bool
}

func importCommand() *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use: "import {FILE | --from URL}", Short: "Copy data from Redis into a cluster", Long: importHelp + importFromHelp,
		Example: "  coordd import --addr 127.0.0.1:7001 dump.rdb\n  coordd import --addr 127.0.0.1:7001 --from redis://127.0.0.1:6379 --follow",
		Args:    f.checkArguments,
	}
	flags := cmd.Flags()
	f.cluster.AddFlags(flags)
	flags.BoolVar(&f.Replace, "replace", false, "overwrite keys and function libraries that already exist")
	flags.BoolVar(&f.SkipExisting, "skip-existing", false, "keep keys and function libraries that already exist")
	flags.BoolVar(&f.SkipUnsupported, "skip-unsupported", false, "leave out what coordd cannot store, such as module types and libraries that fail to load")
	flags.BoolVar(&f.dryRun, "dry-run", false, "check and report, but write nothing")
	f.addSourceFlags(flags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if f.Replace && f.SkipExisting {
			return usagef(cmd, "give either --replace or --skip-existing")
		}
		if f.source.Addr != "" {
			return f.importFrom(cmd)
		}
		return f.importFile(cmd, args[0])
	}
	return cmd
}

var oneRDBFile = onePath("the name of an RDB file")

func (f *importFlags) importFile(cmd *cobra.Command, path string) error {
	file, size, err := openRereadable(cmd.Context(), path, cmd.InOrStdin())
	if err != nil {
		return err
	}
	defer file.Close()
	progress := remote.NewProgress(cmd.ErrOrStderr())
	read := func(verb string) io.Reader {
		return io.TeeReader(io.NewSectionReader(file, 0, size), &transferMeter{show: func(done int64) {
			progress.Update("%s: %s of %s", verb, remote.Bytes(done), remote.Bytes(size))
		}})
	}
	report, err := migrate.Check(cmd.Context(), f.cluster.Dial, read("checking"), f.Options)
	write := err == nil && !f.dryRun
	if err != nil {
		err = fmt.Errorf("%s: %w\nnothing was written", path, err)
	} else if write {
		if report, err = migrate.Load(cmd.Context(), f.cluster.Dial, read("importing"), f.Options); err != nil {
			err = fmt.Errorf("%s: %w\nat least %d keys were written; to finish, run again with --skip-existing or --replace", path, err, report.Keys)
		}
	}
	progress.Clear()
	if err == nil {
		f.adviseStandalone(cmd)
	}
	return f.printReport(cmd.OutOrStdout(), report, write, err)
}

// adviseStandalone is conditional, because a file does not say what kind of server saved it.
func (f *importFlags) adviseStandalone(cmd *cobra.Command) {
	conn, err := f.cluster.Dial(cmd.Context())
	if err != nil {
		return
	}
	defer conn.Close()
	if migrate.ReportsCluster(conn) {
		cmd.PrintErrln("unless the file is from a Redis Cluster, " + migrate.StandaloneAdvice)
	}
}

// printReport prints the outcome of an import and returns failure.
func (f *importFlags) printReport(w io.Writer, report *migrate.Report, written bool, failure error) error {
	if f.cluster.JSON {
		result := struct {
			*migrate.Report
			OK      bool   `json:"ok"`
			Written bool   `json:"written"`
			Error   string `json:"error,omitempty"`
		}{Report: report, OK: failure == nil, Written: written}
		if failure != nil {
			result.Error, failure = failure.Error(), reportedError{failure}
		}
		return errors.Join(failure, remote.WriteJSON(w, result))
	}
	if failure != nil {
		return failure
	}
	for _, warning := range report.Warnings {
		fmt.Fprintln(w, remote.Printable(warning.String()))
	}
	verb := "would import"
	if written {
		verb = "imported"
	}
	_, err := fmt.Fprintf(w, "%s %d keys and %d function libraries (%d expired, %d skipped)\n", verb, report.Keys, report.Functions, report.Expired, report.Skipped)
	return err
}

// openRereadable opens a file for two passes. A pipe is first copied to a temporary file.
func openRereadable(ctx context.Context, path string, in io.Reader) (*os.File, int64, error) {
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, 0, err
		}
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			return file, info.Size(), nil
		}
		defer file.Close()
		in = file
	}
	spool, err := os.CreateTemp("", "coordd-import-")
	if err != nil {
		return nil, 0, err
	}
	os.Remove(spool.Name())
	var size int64
	copied := make(chan error, 1)
	go func() { // a read of standard input cannot be interrupted
		var err error
		size, err = io.Copy(struct{ io.Writer }{spool}, in) // without ReadFrom, whose errors blame the spool
		copied <- err
	}()
	select {
	case err = <-copied:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		spool.Close()
		return nil, 0, err
	}
	return spool, size, nil
}

// transferMeter reports how many bytes have been written to it.
type transferMeter struct {
	done int64
	show func(done int64)
}

// Write implements io.Writer.
func (m *transferMeter) Write(b []byte) (int, error) {
	m.done += int64(len(b))
	m.show(m.done)
	return len(b), nil
}
