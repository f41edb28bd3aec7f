package migrate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
	"coordd/resp"
)

// Load writes the keys and functions of an RDB file that passed Check. Each key appears
// whole or not at all. The report is never nil.
func Load(ctx context.Context, dial Dialer, in io.Reader, opts Options) (*Report, error) {
	p := &loadPass{filePass{Options: opts}}
	return &p.report, p.run(ctx, dial, in, p)
}

// Store replaces one key with a value of any size. A deadline of 0 means none.
func Store(ctx context.Context, dial Dialer, db int, key string, v *rdb.Value, deadline int64) error {
	p := &loadPass{filePass{Options: Options{Replace: true}}}
	defer p.conn.close()
	if err := p.connect(ctx, dial); err != nil {
		return err
	}
	rec, size := &rdb.Record{DB: db, Key: key, Value: *v, Deadline: deadline, Idle: -1, Frequency: -1}, measure(v)
	if reason := p.whyUnsupported(rec, size); reason != "" {
		return fmt.Errorf("key %s: unsupported %s", keyLabel(rec), reason)
	}
	if !p.capacity.fitsWhole(v, size) {
		return p.large(ctx, rec)
	}
	return p.batch(ctx, &p.conn, []*rdb.Record{rec})
}

type loadPass struct{ filePass }

func (p *loadPass) library(ctx context.Context, command []string) error {
	_, err := p.conn.do(ctx, command...)
	return err
}

func (p *loadPass) batch(ctx context.Context, c *clusterConn, keys []*rdb.Record) error {
	commands := make([][]string, len(keys))
	var payload []byte
	for i, rec := range keys {
		payload = rdb.Append(payload[:0], &rec.Value)
		commands[i] = p.restoreCommand(rec, payload)
	}
	return c.inDatabase(ctx, keys[0].DB, func(repeated bool) error {
		replies, err := c.pipeline(commands...)
		for i, reply := range replies {
			if exists := refusedWith(reply, "BUSYKEY"); exists || !reply.IsError() {
				p.written(keys[i], exists, repeated)
			} else {
				err = cmp.Or(err, fmt.Errorf("key %s: %s", keyLabel(keys[i]), remote.Printable(reply.Str)))
			}
		}
		return err
	})
}

// written counts a key. One that a retry finds is taken to come from the first attempt.
func (p *loadPass) written(rec *rdb.Record, existed, repeated bool) {
	if existed && !repeated {
		p.conflict(keyLabel(rec))
	} else {
		p.count(&p.report.Keys)
	}
}

func (p *loadPass) restoreCommand(rec *rdb.Record, payload []byte) []string {
	args := []string{"RESTORE", rec.Key, strconv.FormatInt(rec.Deadline, 10), string(payload), "ABSTTL"}
	if p.replaces(rec.DB, rec.Key) {
		args = append(args, "REPLACE")
	}
	if rec.Idle >= 0 {
		return append(args, "IDLETIME", fmt.Sprint(rec.Idle))
	}
	if rec.Frequency >= 0 {
		return append(args, "FREQ", fmt.Sprint(rec.Frequency))
	}
	return args
}

// large starts the value again after a failure, because RPUSH and XADD are not idempotent.
func (p *loadPass) large(ctx context.Context, rec *rdb.Record) error {
	staging := stagingKey(rec.Key)
	discard := []string{"DEL", staging}
	err := p.conn.inDatabase(ctx, rec.DB, func(repeated bool) error {
		existing, err := p.conn.execute(discard, []string{"TYPE", rec.Key})
		if err != nil {
			return err
		}
		if existing.Str != "none" && !p.replaces(rec.DB, rec.Key) {
			p.written(rec, true, repeated)
			return nil
		}
		if err := p.stage(staging, rec); err != nil {
			p.conn.pipeline(discard) // best effort: the next attempt or import also deletes it
			return err
		}
		replies, err := p.conn.transaction(p.renameCommand(staging, rec), discard)
		switch {
		case len(replies) > 0 && refusedWith(replies[0], "ERR no such key") && (rec.Deadline != 0 || len(rec.Value.Deadlines) > 0):
			p.count(&p.report.Expired)
		case err != nil:
			return err
		default:
			p.written(rec, replies[0].Kind == resp.IntKind && replies[0].Int == 0, repeated)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("key %s: %w", keyLabel(rec), err)
	}
	return nil
}

func (p *loadPass) stage(staging string, rec *rdb.Record) error {
	for commands := range transactions(staging, rec, p.capacity.pieceBytes()) {
		if _, err := p.conn.transaction(commands...); err != nil {
			return err
		}
	}
	return nil
}
