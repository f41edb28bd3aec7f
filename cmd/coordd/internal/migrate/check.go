package migrate

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
	"coordd/internal/resputil"
	"coordd/internal/retry"
	"coordd/resp"
)

// Check reads a whole RDB file and reports what Load would do, without writing. The error lists
// unsupported values and libraries, conflicts, missing permissions and exceeded limits. The report
// is never nil.
func Check(ctx context.Context, dial Dialer, in io.Reader, opts Options) (*Report, error) {
	p := &checkPass{filePass: filePass{Options: opts}}
	p.allKeys = sync.OnceValue(func() bool { return hasAllKeys(ctx, dial) })
	err := p.run(ctx, dial, in, p)
	if added, free := p.addedBytes.Load(), int64(p.capacity.free); err == nil && free >= 0 && added > free {
		p.report.Warnings.Add(fmt.Sprintf("the new keys need about %s, but maxmemory leaves %s on this node: the import may fail or evict keys",
			remote.Bytes(added), remote.Bytes(free)), "")
	}
	return &p.report, err
}

// keyOverhead is about the memory that a key takes beyond its name and value.
const keyOverhead = 64

type checkPass struct {
	filePass
	addedBytes atomic.Int64 // an estimate, for the keys that do not exist yet
	allKeys    func() bool  // see hasAllKeys
}

// hasAllKeys reports whether the user may do the same with every key. It is false for one who may not ask.
func hasAllKeys(ctx context.Context, dial Dialer) bool {
	c := &clusterConn{dial: dial}
	defer c.close()
	name, err := c.do(ctx, "ACL", "WHOAMI")
	if err != nil {
		return false
	}
	user, err := c.do(ctx, "ACL", "GETUSER", name.Str)
	return err == nil && resputil.Field(user, "keys").Str == "~*" && len(resputil.Field(user, "selectors").Elems) == 0
}

func (p *checkPass) batch(ctx context.Context, c *clusterConn, keys []*rdb.Record) error {
	if passed, err := p.passNewKeys(ctx, c, keys); passed || err != nil {
		return err
	}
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

// passNewKeys checks a batch with two commands, if the user's rules are the same for all keys and none of them exists.
// Otherwise it reports false, and each key needs its own probe.
func (p *checkPass) passNewKeys(ctx context.Context, c *clusterConn, keys []*rdb.Record) (passed bool, err error) {
	if !p.allKeys() {
		return false, nil
	}
	exists := append(make([]string, 0, 1+len(keys)), "EXISTS")
	for _, rec := range keys {
		exists = append(exists, rec.Key)
	}
	found, queued, err := c.probe(ctx, keys[0].DB, [][]string{exists, {"TYPE", keys[0].Key}}, [][]string{{"RESTORE", keys[0].Key, "0", ""}})
	if err != nil || found[0].IsError() || found[0].Int > 0 || found[1].IsError() || queued[0].IsError() {
		return false, err
	}
	for i := 0; i < len(keys) && err == nil; i++ {
		err = p.classify(keys[i], found[1], queued)
	}
	return true, err
}

// large probes each kind of command for permission, and the largest transaction for its size.
func (p *checkPass) large(ctx context.Context, rec *rdb.Record) error {
	staging := stagingKey(rec.Key)
	kinds := [][]string{p.renameCommand(staging, rec)}
	var largest, unsplit [][]string // the latter have an element or consumer groups beyond the size of a piece
	largestSize, longest := 0, 0
	for commands := range transactions(staging, rec, p.capacity.pieceBytes()) {
		size := 0
		for _, args := range commands {
			if args[0] != kinds[len(kinds)-1][0] {
				kinds = append(kinds, args)
			}
			if longestArgument(args[2:]) > p.capacity.pieceBytes() {
				unsplit = append(unsplit, args)
			}
			size, longest = size+requestSize(args), max(longest, longestArgument(args))
		}
		if size > largestSize {
			largest, largestSize = commands, size
		}
	}
	if fits, err := p.checkArgument(ctx, longest, keyLabel(rec)); !fits {
		return err
	}
	for _, args := range unsplit {
		if refusal := p.capacity.try(args); refusal != "" {
			p.note(&p.report.Problems, refusal, keyLabel(rec))
			return nil
		}
	}
	// The empty transaction needs the permission for EXEC.
	results, queued, err := p.conn.probe(ctx, rec.DB, [][]string{{"TYPE", rec.Key}, {"MULTI"}, {"EXEC"}}, kinds)
	if err != nil {
		return err
	}
	_, sized, err := p.conn.probe(ctx, rec.DB, nil, largest)
	if err != nil {
		return err
	}
	return p.classify(rec, results[0], slices.Concat(results[1:], queued, sized))
}

func (p *checkPass) library(ctx context.Context, command []string) error {
	_, name := parseShebang(command[len(command)-1])
	if fits, err := p.checkArgument(ctx, longestArgument(command), libraryLabel(name)); !fits {
		return err
	}
	_, queued, err := p.conn.probe(ctx, 0, nil, [][]string{command})
	if err == nil && deniesWrite(queued[0]) {
		p.note(&p.report.Problems, queued[0].Str, libraryLabel(name))
	}
	return err
}

// checkArgument reports an argument that is over proto-max-bulk-len. A probe would only see the
// node close the connection, which is all that a user who may not read the setting gets.
func (p *checkPass) checkArgument(ctx context.Context, bytes int, label string) (fits bool, err error) {
	const setting = "proto-max-bulk-len"
	if bytes <= maxPieceBytes {
		return true, nil
	}
	reply, err := p.conn.do(ctx, "CONFIG", "GET", setting)
	if err != nil && !reply.IsError() {
		return false, err
	}
	limit, err := strconv.Atoi(resputil.Field(reply, setting).Str)
	if err == nil && bytes > limit {
		p.note(&p.report.Problems, "needs a higher "+setting, label)
		return false, nil
	}
	return true, nil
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
		if existing.Str == "none" && p.capacity.free >= 0 {
			p.addedBytes.Add(int64(keyOverhead + len(rec.Key) + measure(&rec.Value).total))
		}
	}
	return nil
}

// deniesWrite tells refusals of a queued command from those that only a transaction gets.
func deniesWrite(r resp.Reply) bool {
	return r.IsError() && (strings.Contains(r.Str, "NOPERM ") || retry.Full.Matches(r.Str))
}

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
