package main

import (
	"math"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/leased"
)

const registerHelp = `Keep MEMBER in POOL for as long as the health check passes and the command runs.
Both are optional. Without a command, it runs until it is interrupted.

The member is removed when the check fails, the command ends or a signal asks it to
stop, and within --ttl if this process dies. It is added again when the check
recovers, or if the lease or the member is lost. An outage of the cluster does not
stop the command. "coordd pool show" lists a member whose check fails or whose command
has exited with an error, with the reason.

Standard input, output, signals and the exit status are passed on. The command and
its children are killed if this process is.`

const registerExample = `  coordd register web 10.0.0.5:8080 --weight 2 --check http://127.0.0.1:8080/healthz -- ./server

  # Beside a service that something else runs.
  coordd register web 10.0.0.5:8080 --check http://127.0.0.1:8080/healthz`

func registerCommand() *cobra.Command {
	var r leased.Registration
	cmd := &cobra.Command{
		Use: "register [flags] POOL MEMBER [-- COMMAND [ARG...]]", Short: "Keep a member in a pool while it is healthy",
		Long: registerHelp, Example: registerExample,
	}
	addWrapperFlags(cmd, &r.Config)
	flags := cmd.Flags()
	weight := flags.Float64("weight", 1, "the member's weight `N` for PICK; the pool must not be a plain set")
	flags.StringVar(&r.Check.URL, "check", "", "an http:// or https:// `URL` that answers GET with 2xx while the member is healthy")
	flags.DurationVar(&r.Check.Interval, "check-interval", 2*time.Second, "time between checks, and the time limit of each")
	flags.IntVar(&r.Check.Failures, "check-failures", 2, "remove the member after `N` failed checks in a row")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch err := parseWrapperArgs(cmd, args, &r.Config, "a pool and a member", &r.Pool, &r.Member); {
		case err != nil:
			return err
		case *weight < 0 || math.IsNaN(*weight) || math.IsInf(*weight, 0):
			return usagef(cmd, "--weight must be a finite number, 0 or more")
		case flags.Changed("check") && !isHTTPURL(r.Check.URL):
			return usagef(cmd, "--check must be an http:// or https:// URL")
		case !flags.Changed("check") && (flags.Changed("check-interval") || flags.Changed("check-failures")):
			return usagef(cmd, "--check-interval and --check-failures need --check")
		case r.Check.Interval <= 0 || r.Check.Failures <= 0:
			return usagef(cmd, "--check-interval and --check-failures must be positive")
		}
		if flags.Changed("weight") {
			r.Weight = weight
		}
		return runWrapper(&r.Config, r.Run)
	}
	return cmd
}

func isHTTPURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
}
