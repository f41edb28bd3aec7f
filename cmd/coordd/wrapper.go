package main

import (
	"errors"
	"log"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/job"
	"coordd/cmd/coordd/internal/leased"
	"coordd/cmd/coordd/internal/remote"
	"coordd/commands"
)

// This file holds what coordd lock, register and watch share.

const (
	defaultLeaseTTL = 15 * time.Second
	minLeaseTTL     = time.Second
	maxLeaseTTL     = 24 * time.Hour
)

// addSessionFlags adds the connection flags for a subcommand that works in one database and
// has only one output format.
func addSessionFlags(cmd *cobra.Command, cluster *remote.Options, db *int) {
	cluster.AddFlags(cmd.Flags())
	cmd.Flags().Lookup("json").Hidden = true
	cmd.Flags().IntVar(db, "db", 0, "use database `N`")
}

func checkDatabase(cmd *cobra.Command, db int) error {
	if db < 0 || db >= commands.Databases {
		return usagef(cmd, "--db must be from 0 to %d", commands.Databases-1)
	}
	return nil
}

func stderrLog(cmd *cobra.Command) *log.Logger { return log.New(cmd.ErrOrStderr(), "coordd: ", 0) }

func addWrapperFlags(cmd *cobra.Command, cfg *leased.Config) {
	addSessionFlags(cmd, &cfg.Cluster, &cfg.DB)
	cmd.Flags().DurationVar(&cfg.TTL, "ttl", defaultLeaseTTL, "how long the lease outlives its last renewal")
}

// parseWrapperArgs stores the arguments before -- in operands, and completes cfg.
func parseWrapperArgs(cmd *cobra.Command, args []string, cfg *leased.Config, want string, operands ...*string) error {
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		if args, cfg.Command = args[:dash], args[dash:]; len(cfg.Command) == 0 {
			return usagef(cmd, "a command must follow --")
		}
	}
	if len(args) > len(operands) {
		return usagef(cmd, "unexpected argument %q (put -- before the command)", args[len(operands)])
	}
	for i, operand := range operands {
		if i >= len(args) || args[i] == "" {
			return usagef(cmd, "%s needs %s", cmd.Name(), want)
		}
		*operand = args[i]
	}
	if cfg.TTL < minLeaseTTL || cfg.TTL > maxLeaseTTL {
		return usagef(cmd, "--ttl must be from 1s to 24h")
	}
	cfg.Log = stderrLog(cmd)
	return checkDatabase(cmd, cfg.DB)
}

// runWrapper turns the result of run into this process's exit.
func runWrapper(cfg *leased.Config, run func() (status int, err error)) error {
	status, err := run()
	if failure, ok := errors.AsType[job.StartError](err); ok {
		cfg.Log.Print(failure)
		return exitStatus(failure.Status())
	}
	if err == nil && status != 0 {
		return exitStatus(status)
	}
	return err
}

func guardCommand() *cobra.Command {
	return &cobra.Command{
		Use: job.GuardCommand, Hidden: true, Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return job.Guard(cmd.InOrStdin()) },
	}
}
