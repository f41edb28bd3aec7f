package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/reshardplan"
	"coordd/internal/wait"
	"coordd/ring"
)

const reshardHelp = `Changes the number of Raft groups while the cluster serves clients. Prints the
plan, asks for confirmation, and returns when all slots have moved.

The cluster does the work, so it continues if this command ends. Run the command
again to follow it, or with --cancel to stop it. Slots that have moved stay moved.

On plain connections, commands, transactions and scripts may use keys of several
groups. The plan lists the calls that clients have sent and that could then fail.`

const (
	reshardPoll = 100 * time.Millisecond
	// reshardOutageLimit is how long the command waits for an unreachable cluster.
	reshardOutageLimit = time.Minute
	reshardContinues   = "the cluster continues the reshard; run the command again to follow it, or with --cancel to stop it"
)

// reshardRun is one run of coordd cluster reshard.
type reshardRun struct {
	cmd  *cobra.Command
	opts *remote.Options
	dial func(context.Context) (*remote.Conn, error)
	conn *remote.Conn // nil until needed and after an error

	groups              int
	dryRun, yes, cancel bool
}

func reshardCommand(opts *remote.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use: "reshard", Short: "Change the number of groups online", Long: reshardHelp, Args: noArguments,
		Example: "  coordd cluster reshard --addr a:6379 --groups 6 --dry-run",
	}
	r := reshardRun{cmd: cmd, opts: opts, dial: opts.Dial}
	cmd.Flags().IntVar(&r.groups, "groups", 0, fmt.Sprint("the new number `N` of groups, from 1 to ", ring.MaxGroups))
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "print the plan and change nothing")
	cmd.Flags().BoolVar(&r.yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&r.cancel, "cancel", false, "stop the running reshard")
	cmd.SetFlagErrorFunc(flagError)
	cmd.RunE = func(*cobra.Command, []string) error {
		defer r.disconnect()
		switch {
		case r.cancel && (r.dryRun || cmd.Flags().Changed("groups")):
			return usagef(cmd, "--cancel cannot be combined with --groups or --dry-run")
		case r.cancel:
			return r.stop()
		case r.groups < 1 || r.groups > ring.MaxGroups:
			return usagef(cmd, "--groups needs a number from 1 to %d", ring.MaxGroups)
		}
		return r.start()
	}
	return cmd
}

func (r *reshardRun) start() error {
	plan, err := r.plan("STATUS")
	if err != nil {
		return err
	}
	if r.dryRun || !plan.Running() { // otherwise START joins the running reshard or says why not
		if proceed, err := r.review(); err != nil || !proceed {
			return err
		}
	}
	if plan, err = r.plan("START", strconv.Itoa(r.groups)); err != nil {
		return err
	}
	if plan, err = r.follow(plan); err != nil {
		return err
	}
	if plan.Cancelled {
		return errors.New(reshardOutcome(plan))
	}
	return r.report(plan, reshardOutcome(plan))
}

func (r *reshardRun) stop() error {
	plan, err := r.plan("STATUS")
	if err != nil {
		return err
	}
	if !plan.Running() {
		return r.report(plan, "no reshard is running")
	}
	if plan, err = r.plan("CANCEL"); err != nil {
		return err
	}
	if plan, err = r.follow(plan); err != nil {
		return err
	}
	return r.report(plan, reshardOutcome(plan))
}

// review prints the plan and reports whether to carry it out.
func (r *reshardRun) review() (proceed bool, err error) {
	var preview reshardplan.Preview
	if err := r.call(&preview, "PLAN", strconv.Itoa(r.groups)); err != nil {
		return false, err
	}
	out := r.cmd.OutOrStdout()
	if r.opts.JSON && r.dryRun {
		return false, remote.WriteJSON(out, preview)
	}
	if r.opts.JSON {
		out = r.cmd.ErrOrStderr()
	}
	fmt.Fprint(out, formatPreview(preview))
	if r.dryRun || r.yes || len(preview.Moves) == 0 {
		return !r.dryRun, nil
	}
	r.disconnect() // the answer may outlast the server's idle timeout
	err = confirm(r.cmd, out)
	return err == nil, err
}

// follow shows the progress of a plan until it ends, and reconnects if a node fails.
func (r *reshardRun) follow(plan reshardplan.Plan) (reshardplan.Plan, error) {
	ctx, progress := r.cmd.Context(), reshardProgress{out: r.cmd.ErrOrStderr()}
	if plan.Running() {
		r.dial = r.conn.ClusterDialer()
	}
	for heard := time.Now(); plan.Running(); {
		progress.show(plan, time.Now())
		if !wait.Sleep(ctx, reshardPoll) {
			return plan, fmt.Errorf("interrupted: %s: %w", reshardContinues, context.Cause(ctx))
		}
		switch latest, err := r.plan("STATUS"); {
		case err == nil && latest.ID != plan.ID && latest.Groups != plan.Groups:
			return plan, fmt.Errorf("the reshard has ended, and another to %s was started", countOf(latest.Groups, "group"))
		case err == nil:
			plan, heard = latest, time.Now()
		case time.Since(heard) > reshardOutageLimit:
			return plan, fmt.Errorf("%w; %s", err, reshardContinues)
		default:
			plan.Error = err.Error()
		}
	}
	return plan, nil
}

func (r *reshardRun) report(plan reshardplan.Plan, text string) error {
	if r.opts.JSON {
		return remote.WriteJSON(r.cmd.OutOrStdout(), plan)
	}
	_, err := fmt.Fprintln(r.cmd.OutOrStdout(), text)
	return err
}

func (r *reshardRun) plan(args ...string) (plan reshardplan.Plan, err error) {
	err = r.call(&plan, args...)
	return plan, err
}

// call runs CLUSTER RESHARD and decodes its reply.
func (r *reshardRun) call(result any, args ...string) (err error) {
	if r.conn == nil {
		if r.conn, err = r.dial(r.cmd.Context()); err != nil {
			return err
		}
	}
	reply, err := r.conn.Call(append([]string{"CLUSTER", "RESHARD"}, args...)...)
	if err != nil {
		r.disconnect()
		return err
	}
	return json.Unmarshal([]byte(reply.Str), result)
}

func (r *reshardRun) disconnect() {
	if r.conn != nil {
		r.conn.Close()
		r.conn = nil
	}
}
