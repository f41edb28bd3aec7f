package migrate

import (
	"context"
	"fmt"
	"io"
	"slices"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
	"coordd/resp"
)

// Check reads a whole RDB file and reports what Load would do, without writing. The error
// lists unsupported values, key conflicts and missing permissions. The report is never nil.
func Check(ctx context.Context, dial Dialer, in io.Reader, opts Options) (*Report, error) {
	p := &checkPass{filePass{Options: opts}}
	return &p.report, p.run(ctx, dial, in, p)
}

type checkPass struct{ filePass }

func (p *checkPass) batch(ctx context.Context, c *clusterConn, keys []*rdb.Record) error {
	var reads, writes [][]string
	for _, rec := range keys {
		reads = append(reads, []string{"TYPE", rec.Key})
		writes = append(writes, []string{"RESTORE", rec.Key, "0", ""})
	}
	types, queued, err := c.probe(ctx, keys[0].DB, reads, writes)
	for i := 0; i < len(keys) && err == nil; i++ {
		err = p.classify(keys[i], types[i], queued[i:i+1])
	}
	return err
}

func (p *checkPass) large(ctx context.Context, rec *rdb.Record) error {
	staging := stagingKey(rec.Key)
	writes := [][]string{p.renameCommand(staging, rec)}
	for args := range pieces(staging, rec) {
		if args[0] != writes[len(writes)-1][0] {
			writes = append(writes, args)
		}
	}
	types, queued, err := p.conn.probe(ctx, rec.DB, [][]string{{"TYPE", rec.Key}}, writes)
	if err != nil {
		return err
	}
	return p.classify(rec, types[0], queued)
}

func (p *checkPass) library(ctx context.Context, command []string) error {
	_, queued, err := p.conn.probe(ctx, 0, nil, [][]string{command})
	if err == nil && deniesWrite(queued[0]) {
		p.note(&p.report.Problems, queued[0].Str, "")
	}
	return err
}

// classify records what would happen to a key, given the replies of probe.
func (p *checkPass) classify(rec *rdb.Record, existing resp.Reply, queued []resp.Reply) error {
	switch denied := slices.IndexFunc(queued, deniesWrite); {
	case refusedWith(existing, "NOPERM"):
		p.note(&p.report.Problems, existing.Str, keyLabel(rec))
	case existing.IsError():
		return fmt.Errorf("key %s: %s", keyLabel(rec), remote.Printable(existing.Str))
	case denied >= 0:
		p.note(&p.report.Problems, queued[denied].Str, keyLabel(rec))
	case existing.Str != "none" && !p.replaces(rec.DB, rec.Key):
		p.conflict(keyLabel(rec))
	case existing.Str == "lock":
		p.note(&p.report.Problems, "is a held lock, which --replace does not overwrite", keyLabel(rec))
	default:
		p.count(&p.report.Keys)
	}
	return nil
}

// deniesWrite tells refusals of a queued command from those that only a transaction gets.
func deniesWrite(r resp.Reply) bool { return refusedWith(r, "NOPERM") || refusedWith(r, "OOM") }

// probe runs reads, and has the server authorize writes by queueing them in a transaction
// that it discards. ACL DRYRUN would need admin rights.
func (c *clusterConn) probe(ctx context.Context, db int, reads, writes [][]string) (results, queued []resp.Reply, err error) {
	err = c.inDatabase(ctx, db, func(bool) error {
		if results, err = c.pipeline(reads...); err != nil {
			return err
		}
		if _, err = c.execute([]string{"MULTI"}); err != nil {
			return err
		}
		// Not c.pipeline: a redirected command would run outside the transaction.
		if queued, err = c.client.Client.Pipeline(writes); err != nil {
			return fmt.Errorf("%w: %w", errUnavailable, c.client.Explain(err))
		}
		_, err = c.execute([]string{"DISCARD"})
		return err
	})
	return results, queued, err
}
