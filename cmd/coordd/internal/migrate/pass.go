package migrate

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
)

// Options say what an import does with keys that it cannot simply create.
type Options struct {
	Replace         bool // overwrite existing keys and function libraries
	SkipExisting    bool // keep them
	SkipUnsupported bool // leave out what coordd cannot hold

	// Owned, if set, selects keys that are overwritten even without Replace. It is called
	// concurrently.
	Owned func(db int, name string) bool
}

// LibraryDB is the database that Options.Owned is given for a function library.
const LibraryDB = -1

func (o *Options) replaces(db int, name string) bool {
	return o.Replace || o.Owned != nil && o.Owned(db, name)
}

const (
	passConnections = 4
	keysPerBatch    = 2048
)

// A filePass reads a file once and hands its keys to the cluster in batches.
type filePass struct {
	Options
	conn      clusterConn // of the goroutine that reads the file
	capacity  Capacity
	libraries librarySet // the cluster's, after those of the file so far; nil until needed

	mu     sync.Mutex // guards report
	report Report
}

// passActions are what differs between Check and Load.
type passActions interface {
	// batch handles small values of one database. It is called concurrently.
	batch(context.Context, *clusterConn, []*rdb.Record) error
	// large handles a value that is written in pieces.
	large(context.Context, *rdb.Record) error
	// library handles a FUNCTION LOAD command.
	library(ctx context.Context, command []string) error
}

// connect does not retry, so that a wrong address or password fails at once.
func (p *filePass) connect(ctx context.Context, dial Dialer) (err error) {
	p.conn.dial = dial
	if p.conn.client, err = dial.Open(ctx); err != nil {
		return err
	}
	info := maps.Clone(p.conn.client.Info)
	if len(info) > 0 { // the user may run INFO
		memory, err := p.conn.do(ctx, "INFO", "memory")
		if err != nil && !memory.IsError() { // it may lack that section
			return err
		}
		maps.Copy(info, remote.ParseInfo(memory.Str))
	}
	p.capacity = ParseCapacity(info)
	return nil
}

func (p *filePass) run(ctx context.Context, dial Dialer, in io.Reader, actions passActions) error {
	file, err := rdb.NewFileReader(in)
	if err != nil {
		return err
	}
	if warning := file.Warning(); warning != "" {
		p.note(&p.report.Warnings, warning, "")
	}
	p.report.Aux = map[string]string{}
	defer p.conn.close()
	if err := p.connect(ctx, dial); err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	batches := make(chan []*rdb.Record)
	var workers sync.WaitGroup
	for range passConnections {
		workers.Go(func() {
			conn := &clusterConn{dial: dial}
			defer conn.close()
			for batch := range batches {
				if err := actions.batch(ctx, conn, batch); err != nil {
					fail(err)
				}
			}
		})
	}
	if err := p.read(ctx, file, actions, batches); err != nil {
		fail(err)
	}
	close(batches)
	workers.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return p.report.err()
}

func (p *filePass) read(ctx context.Context, file *rdb.FileReader, actions passActions, batches chan<- []*rdb.Record) error {
	var batch []*rdb.Record
	bytes := 0
	for ctx.Err() == nil {
		rec, err := file.Next()
		if err != nil && err != io.EOF {
			return err
		}
		if len(batch) > 0 && (rec == nil || rec.DB != batch[0].DB || len(batch) == keysPerBatch || bytes >= p.capacity.pieceBytes()) {
			batches <- batch
			batch, bytes = nil, 0
		}
		switch {
		case rec == nil:
			return nil
		case rec.Type == rdb.FunctionRecord:
			err = p.function(ctx, rec.Text, actions)
		case rec.Type == rdb.AuxRecord:
			p.aux(rec.Key, rec.Text)
		case rec.Type == rdb.IgnoredRecord:
			p.note(&p.report.Warnings, "ignored "+rec.Text, "")
		case !dropExpired(rec):
			p.count(&p.report.Expired)
		default:
			size := measure(&rec.Value)
			if reason := p.whyUnsupported(rec, size); reason != "" {
				p.unsupported(reason, keyLabel(rec))
			} else if !p.capacity.fitsWhole(&rec.Value, size) {
				err = actions.large(ctx, rec) // not in a worker, so that only one is in memory
			} else if size.total > p.capacity.pieceBytes() {
				batches <- []*rdb.Record{rec}
			} else {
				batch, bytes = append(batch, rec), bytes+len(rec.Key)+size.total
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *filePass) aux(name, value string) {
	if len(p.report.Aux) < maxAuxFields {
		p.report.Aux[strings.Clone(name)] = strings.Clone(value)
	}
	if name == "aof-base" && value == "1" {
		p.note(&p.report.Warnings, "this is the base of an append-only file; later writes, in the .incr.aof files, are not imported", "")
	}
}

// dropExpired reports whether anything is left of a key without its expired parts.
func dropExpired(rec *rdb.Record) bool {
	if rec.Deadline == 0 && len(rec.Value.Deadlines) == 0 {
		return true
	}
	v, now := &rec.Value, time.Now().UnixMilli()
	for i, at := range v.Deadlines {
		v.Deadlines[i] = min(at, rdb.MaxFieldDeadline)
	}
	if rec.Deadline != 0 && rec.Deadline <= now || !v.DropExpiredFields(now) {
		return false
	}
	if len(v.Deadlines) > 0 && slices.Max(v.Deadlines) == 0 {
		v.Deadlines = nil
	}
	return true
}

func (p *filePass) count(counter *int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	*counter++
}

func (p *filePass) note(list *rdb.Findings, reason, example string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	list.Add(reason, example)
}

func (p *filePass) unsupported(reason, label string) {
	if !p.SkipUnsupported {
		p.note(&p.report.Problems, "unsupported "+reason+" (use --skip-unsupported)", label)
		return
	}
	p.count(&p.report.Skipped)
	p.note(&p.report.Warnings, "skipped, unsupported "+reason, label)
}

func (p *filePass) conflict(label string) {
	if !p.SkipExisting {
		p.note(&p.report.Problems, "already exists (use --replace or --skip-existing)", label)
		return
	}
	p.count(&p.report.Skipped)
	p.note(&p.report.Warnings, "skipped, already exists", label)
}

func keyLabel(rec *rdb.Record) string { return rdb.KeyLabel(rec.DB, rec.Key) }
