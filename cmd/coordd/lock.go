package main

import (
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/leased"
)

const lockHelp = `Wait for the lock NAME, run a command, and release the lock when the command ends.

The command gets the fencing token in COORDD_LOCK_TOKEN and the name in
COORDD_LOCK_NAME. Standard input, output and signals are passed on.

If the lock is lost, the command and its children get SIGTERM, and SIGKILL after
--grace. If renewals fail, both happen before the lock can expire. They are also
killed if this process is.

With --min-hold, the lock stays held until that long after it was acquired, even if
the command fails or this process is killed. This process still exits with the
command. --wait then defaults to 0, so that other callers skip the command. Add
--conflict-exit-code 0 to make that a success: 75 then means that the cluster did
not answer, so the command may have run nowhere.

Exit status: the command's (128+N after signal N), or
  75        the lock was not acquired within --wait (see --conflict-exit-code)
  76        the lock was lost
  126, 127  the command cannot be run, or was not found
  1, 2      another error, or an invalid command line`

const lockExample = `  coordd lock migrations -- ./migrate.sh

  # From cron on several hosts: run the job on only one of them.
  coordd lock --min-hold 10m nightly-report -- ./report.sh

  # The same, but a host that skips the job exits with 0.
  coordd lock --min-hold 10m --conflict-exit-code 0 nightly-report -- ./report.sh`

const maxMinHold = 366 * 24 * time.Hour

func lockCommand() *cobra.Command {
	var lock leased.Lock
	cmd := &cobra.Command{
		Use: "lock [flags] NAME -- COMMAND [ARG...]", Short: "Run a command while holding a lock", Long: lockHelp, Example: lockExample,
	}
	addWrapperFlags(cmd, &lock.Config)
	flags := cmd.Flags()
	flags.DurationVar(&lock.Wait, "wait", 0, "how long to wait for the lock; 0 tries once (default: no limit, or 0 with --min-hold)")
	flags.DurationVar(&lock.MinHold, "min-hold", 0, "keep the lock for at least this long, even after the command has ended")
	flags.IntVar(&lock.ConflictStatus, "conflict-exit-code", leased.StatusNotAcquired, "exit with status `N` if another owner holds the lock")
	flags.DurationVar(&lock.Grace, "grace", 0, "time between SIGTERM and SIGKILL, at most half of --ttl (default: a quarter)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch err := parseWrapperArgs(cmd, args, &lock.Config, "a lock name", &lock.Name); {
		case err != nil:
			return err
		case len(lock.Command) == 0:
			return usagef(cmd, "lock needs a command after --")
		case lock.Wait < 0:
			return usagef(cmd, "--wait must not be negative")
		case lock.MinHold < 0 || lock.MinHold > maxMinHold:
			return usagef(cmd, "--min-hold must be from 0 to 8784h (366 days)")
		case lock.ConflictStatus < 0 || lock.ConflictStatus > 255:
			return usagef(cmd, "--conflict-exit-code must be from 0 to 255")
		case lock.Grace < 0 || lock.Grace > lock.TTL/2:
			return usagef(cmd, "--grace must be from 0 to half of --ttl (%v)", lock.TTL/2)
		}
		if !flags.Changed("wait") && lock.MinHold == 0 {
			lock.Wait = -1
		}
		if !flags.Changed("grace") {
			lock.Grace = lock.TTL / 4
		}
		return runWrapper(&lock.Config, lock.Run)
	}
	return cmd
}
