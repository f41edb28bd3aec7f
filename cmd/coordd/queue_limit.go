package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
)

const limitHelp = `Limit how fast a queue gives out jobs, and how many run at once.

The limits hold for all workers together, and last until they are changed. A limit
that you do not name stays as it is, and 0 removes one. Retries count too.

The queue must be one that "coordd queue list" shows, or have ready jobs.`

const limitExample = `  coordd queue limit sms --rate 5
  coordd queue limit reports --rate 100 --per 1h --concurrency 2
  coordd queue limit sms --rate 0`

// limitFlags is the command line of coordd queue limit.
type limitFlags struct {
	rate, concurrency uint
	per               time.Duration
}

func limitCommand(db *database) *cobra.Command {
	cmd := &cobra.Command{
		Use: "limit QUEUE", Short: "Set a queue's rate and its limit on concurrency", Long: limitHelp, Example: limitExample,
		Args: checkOperands, ValidArgsFunction: cobra.NoFileCompletions,
	}
	var f limitFlags
	cmd.Flags().UintVar(&f.rate, "rate", 0, "start at most `N` jobs in any period of --per")
	cmd.Flags().DurationVar(&f.per, "per", time.Second, "the `PERIOD` of --rate")
	cmd.Flags().UintVar(&f.concurrency, "concurrency", 0, "have at most `N` jobs reserved at a time")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		options, err := f.options(cmd)
		if err != nil {
			return err
		}
		if _, err := changeQueue(cmd, db, "QUEUELIMIT", args[0], options); err != nil {
			return err
		}
		return reportLimits(cmd, db, args[0])
	}
	return cmd
}

// options returns those of QUEUELIMIT.
func (f limitFlags) options(cmd *cobra.Command) (options []any, err error) {
	hasRate, hasConcurrency := cmd.Flags().Changed("rate"), cmd.Flags().Changed("concurrency")
	switch {
	case cmd.Flags().Changed("per") && !hasRate:
		return nil, usagef(cmd, "--per needs --rate")
	case !hasRate && !hasConcurrency:
		return nil, usagef(cmd, "limit needs --rate or --concurrency; coordd queue list shows the present limits")
	case f.per < time.Millisecond:
		return nil, usagef(cmd, "--per: %v is less than a millisecond", f.per)
	}
	if hasRate {
		options = append(options, "RATE", f.rate, f.per.Milliseconds())
	}
	if hasConcurrency {
		options = append(options, "CONCURRENCY", f.concurrency)
	}
	return options, nil
}

// reportLimits prints both limits, since one may be from earlier.
func reportLimits(cmd *cobra.Command, db *database, queue string) error {
	conn, err := db.dial(cmd.Context())
	if err != nil {
		return err
	}
	defer conn.Close()
	row, _, err := listedQueue(conn, queue)
	if err != nil {
		return err
	}
	if db.JSON {
		return remote.WriteJSON(cmd.OutOrStdout(), map[string]int64{
			"rate": row.Number("rate"), "rate_period": row.Number("rate-period"), "concurrency": row.Number("concurrency"),
		})
	}
	text := "has no limits"
	if limits := limitsCell(row); limits != "" {
		text = "is limited to " + limits
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), remote.Printable(queue), text)
	return err
}

func limitsCell(r remote.Row) string {
	var limits []string
	if rate := r.Number("rate"); rate != 0 {
		limits = append(limits, fmt.Sprintf("%d per %v", rate, time.Duration(r.Number("rate-period"))*time.Millisecond))
	}
	if concurrency := r.Number("concurrency"); concurrency != 0 {
		limits = append(limits, fmt.Sprintf("%d at once", concurrency))
	}
	return strings.Join(limits, ", ")
}
