package main

import (
	"math"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/leased"
	"coordd/internal/healthcheck"
)

const registerHelp = `Keep MEMBER in POOL for as long as the health check passes and the command runs.
Both are optional. Without a command, it runs until it is interrupted.

The member is removed when the check fails, the command ends or a signal asks it to
stop, and within --ttl if this process dies. It is added again when the check
recovers, or if the lease or the member is lost. An outage of the cluster does not
stop the command. "coordd pool show" lists a member whose check fails, or whose
command has crashed or cannot start, with the reason.

The first check decides alone. After that it takes --check-failures in a row to remove
the member, and --check-passes in a row to add it. Raise those for a service that flaps.

Standard input, output, signals and the exit status are passed on. The command and
its children are killed if this process is.`

const registerExample = `  coordd register svc:web 10.0.0.5:8080 --weight 2 --check http://127.0.0.1:8080/healthz -- ./server

  # Beside a service that something else runs.
  coordd register svc:web 10.0.0.5:8080 --check http://127.0.0.1:8080/healthz

  # A service without HTTP, which must pass three checks to return.
  coordd register db 10.0.0.7:5432 --check tcp://127.0.0.1:5432 --check-passes 3`

func registerCommand() *cobra.Command {
	var r leased.Registration
	cmd := &cobra.Command{
		Use: "register [flags] POOL MEMBER [-- COMMAND [ARG...]]", Short: "Keep a member in a pool while it is healthy",
		Long: registerHelp, Example: registerExample,
	}
	addWrapperFlags(cmd, &r.Config)
	flags := cmd.Flags()
	weight := flags.Float64("weight", 1, "the member's weight `N` for PICK; the pool must not be a plain set")
	flags.StringVar(&r.Check.URL, "check", "", "an http:// or https:// `URL` that answers GET with 2xx, or a tcp://HOST:PORT that accepts connections, while the member is healthy")
	flags.DurationVar(&r.Check.Interval, "check-interval", healthcheck.DefaultInterval, "time between checks, and the time limit of each")
	flags.IntVar(&r.Check.Failures, "check-failures", healthcheck.DefaultFailures, "remove the member after `N` failed checks in a row")
	flags.IntVar(&r.Check.Passes, "check-passes", healthcheck.DefaultPasses, "add a failed member after `N` passed checks in a row")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch err := parseWrapperArgs(cmd, args, &r.Config, "a pool and a member", &r.Pool, &r.Member); {
		case err != nil:
			return err
		case *weight < 0 || math.IsNaN(*weight) || math.IsInf(*weight, 0):
			return usagef(cmd, "--weight must be a finite number, 0 or more")
		}
		if err := checkHealthFlags(cmd, r.Check); err != nil {
			return err
		}
		if flags.Changed("weight") {
			r.Weight = weight
		}
		return runWrapper(&r.Config, r.Run)
	}
	return cmd
}

func checkHealthFlags(cmd *cobra.Command, check leased.Check) error {
	given := cmd.Flags().Changed
	switch {
	case given("check") && !isCheckURL(check.URL):
		return usagef(cmd, "--check must be an http:// or https:// URL, or tcp://HOST:PORT")
	case !given("check") && (given("check-interval") || given("check-failures") || given("check-passes")):
		return usagef(cmd, "--check-passes, --check-interval and --check-failures need --check")
	case check.Interval <= 0 || check.Failures <= 0 || check.Passes <= 0:
		return usagef(cmd, "--check-passes, --check-interval and --check-failures must be positive")
	}
	return nil
}

func isCheckURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return false
	}
	if u.Scheme != "tcp" {
		return u.Scheme == "http" || u.Scheme == "https"
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	onlyAddress := strings.HasSuffix(strings.TrimSuffix(text, "/"), "://"+u.Host)
	return err == nil && port != 0 && onlyAddress
}
