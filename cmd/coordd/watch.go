package main

import (
	"bytes"
	"context"
	"io"
	"log"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/reload"
	"coordd/cmd/coordd/internal/remote"
)

const watchHelp = `Print the current state of KEY and then every change, one JSON object per line,
until interrupted. No change is missed or repeated when a node fails.

kind is one of:
  set      a string or member was written
  del      a key or member was removed
  expire   the same, by a TTL or the end of a lease
  changed  a list or stream was changed
  synced   the current state is complete
  reset    changes were missed: discard your state, the current one follows

In a pool, a drained member has the value 0, and should get no traffic.

A key, member or value that is not valid UTF-8 is printed as key_base64,
member_base64 or value_base64. The last line of each batch has a cursor, which
--from accepts to continue after that line.

With --exec, KEY is a pool and no events are printed. The command runs at the start
and whenever the live members or their weights change, never twice at once. It gets
them on standard input, as in [{"member":"10.0.0.5:8080","weight":2}]. Members that
are marked down or drained are left out. A command that fails is run again.`

const watchExample = `  coordd watch svc:web
  coordd watch --prefix config: --from now | jq -r .key
  coordd watch svc:web --exec ./update-nginx.sh`

// watchTimeout is short because a lost reply delays events for as long.
const watchTimeout = 5 * time.Second

func watchCommand() *cobra.Command {
	var (
		cluster = remote.Options{Timeout: watchTimeout}
		db      int
		feed    remote.Feed
		command string
	)
	cmd := &cobra.Command{Use: "watch [flags] KEY", Short: "Print the changes to a key or prefix as JSON lines", Long: watchHelp, Example: watchExample}
	addSessionFlags(cmd, &cluster, &db)
	cmd.Flags().BoolVar(&feed.Prefix, "prefix", false, "watch all keys that begin with KEY")
	cmd.Flags().StringVar(&feed.Cursor, "from", remote.FromState, "a `CURSOR` from earlier output; 0 starts with the current state, and now without it")
	cmd.Flags().StringVar(&command, "exec", "", "run the shell line `CMD` with the pool's live members as JSON on standard input")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		switch {
		case len(args) == 0:
			return usagef(cmd, "watch needs a key")
		case len(args) > 1:
			return noArguments(cmd, args[1:])
		case cmd.Flags().Changed("exec") && strings.TrimSpace(command) == "":
			return usagef(cmd, "--exec needs a command")
		case command != "" && (feed.Prefix || cmd.Flags().Changed("from")):
			return usagef(cmd, "--exec follows the current state of one pool, so it takes neither --prefix nor --from")
		case feed.Cursor == "":
			return usagef(cmd, "--from needs a cursor, 0 or now")
		case feed.Cursor == "now":
			feed.Cursor = remote.FromNow
		}
		if err := checkDatabase(cmd, db); err != nil {
			return err
		}
		ctx, logger := cmd.Context(), stderrLog(cmd)
		feed.Key = args[0]
		if feed.Session, err = cluster.OpenSession(ctx, remote.SessionConfig{DB: db, Timeout: cluster.Timeout, Log: logger}); err == nil {
			defer feed.Session.Close()
			defer context.AfterFunc(ctx, func() { feed.Session.Close() })()
			if command == "" {
				err = printChanges(ctx, &feed, cmd.OutOrStdout(), logger)
			} else {
				err = runOnChanges(ctx, reload.Watcher{Session: feed.Session, Pool: feed.Key, Command: command, Log: logger})
			}
		}
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	return cmd
}

func runOnChanges(ctx context.Context, w reload.Watcher) error {
	status, err := w.Run(ctx)
	if err != nil {
		return err
	}
	return exitStatus(status)
}

func printChanges(ctx context.Context, feed *remote.Feed, out io.Writer, logger *log.Logger) error {
	for {
		events, err := feed.Next(ctx)
		if err != nil {
			return err
		}
		var batch bytes.Buffer
		encoder := remote.NewJSONEncoder(&batch)
		for i, event := range events {
			line := newWatchLine(event)
			if event.Kind == remote.KindReset {
				logger.Print("the cursor is older than the server's history; starting again from the current state")
			}
			if i == len(events)-1 {
				line.Cursor = feed.Cursor
			}
			if err := encoder.Encode(line); err != nil {
				return err
			}
		}
		if err := writeUnlessCanceled(ctx, out, batch.Bytes()); err != nil {
			return err
		}
	}
}

// writeUnlessCanceled lets a signal end the process while the reader of a pipe is stalled.
func writeUnlessCanceled(ctx context.Context, out io.Writer, data []byte) error {
	written := make(chan error, 1)
	go func() {
		_, err := out.Write(data)
		written <- err
	}()
	select {
	case err := <-written:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// watchLine is one line of output.
type watchLine struct {
	Kind         string  `json:"kind"`
	Key          *string `json:"key,omitempty"`
	KeyBase64    []byte  `json:"key_base64,omitempty"`
	Member       *string `json:"member,omitempty"`
	MemberBase64 []byte  `json:"member_base64,omitempty"`
	Value        *string `json:"value,omitempty"`
	ValueBase64  []byte  `json:"value_base64,omitempty"`
	Type         *string `json:"type,omitempty"`
	Revision     int64   `json:"revision,omitempty"`
	Cursor       string  `json:"cursor,omitempty"`
}

func newWatchLine(e remote.Event) watchLine {
	line := watchLine{Kind: e.Kind, Type: e.Type, Revision: e.Revision}
	line.Key, line.KeyBase64 = remote.TextOrBytes(e.Key)
	line.Member, line.MemberBase64 = remote.TextOrBytes(e.Member)
	line.Value, line.ValueBase64 = remote.TextOrBytes(e.Value)
	return line
}
