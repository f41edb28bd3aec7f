package changes

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"math"
	"strings"
	"sync"
	"time"

	"coordd/commands/core"
	changesstate "coordd/commands/state/changes"
	"coordd/frontend/shard"
	"coordd/resp"
	"coordd/store"
)

const (
	defaultCount = 1000
	maxCount     = 100_000
	maxKeyBytes  = 4096 // of a watched key or prefix

	// recheckInterval is the longest that a blocked client goes without reaching the leaders. That keeps
	// its watch alive, and gives it an error on a node that is cut off.
	recheckInterval = 10 * time.Second
)

// Config connects a Service to its node.
type Config struct {
	Cluster shard.Cluster
	// ClusterID is first called when a client sends CHANGES.
	ClusterID func() string
	// State tells which groups a reader can do without. It is optional.
	State func(group int) GroupState
	// Shortage tells whether a group can take a new watch. It is optional.
	Shortage func(group int) core.Shortage
	// Sleep shows a client as blocked until news has a value, which it reports, or until the wait ends.
	// A deadline of zero is none. A wait that ends other than by a timeout has an error reply.
	Sleep func(c *core.Client, spec *core.Spec, args []string, deadline time.Time,
		news <-chan struct{}, gone func() <-chan struct{}) (woken bool, refusal resp.Reply)
}

// Service answers CHANGES on one node. It implements session.Changes.
type Service struct {
	cfg     Config
	cluster func() uint32 // checksum of the ID
	waiters waiters
}

// New returns a Service, which needs the Effects of all groups.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, waiters: waiters{byWatch: map[string]map[*waiter]struct{}{}}}
	s.cluster = sync.OnceValue(func() uint32 { return crc32.ChecksumIEEE([]byte(cfg.ClusterID())) })
	return s
}

// request holds the arguments of CHANGES.
type request struct {
	watch    store.Watch
	from     string
	count    int
	blocks   bool
	deadline time.Time // zero: none
}

func parseRequest(db int, args []string) (r request, refusal resp.Reply) {
	r.watch = store.Watch{DB: db, Prefix: strings.EqualFold(args[1], "PREFIX"), Key: args[2]}
	switch {
	case !r.watch.Prefix && !strings.EqualFold(args[1], "KEY"), !strings.EqualFold(args[3], "FROM"), len(args)%2 == 0:
		return r, changesstate.Syntax.SyntaxError(args)
	case len(r.watch.Key) > maxKeyBytes:
		return r, errLongKey
	}
	r.from = args[4]
	for options := args[5:]; len(options) > 0; options = options[2:] {
		n, ok := core.ParseInt(options[1])
		switch {
		case strings.EqualFold(options[0], "COUNT") && r.count == 0:
			if r.count = int(min(n, maxCount)); !ok || n <= 0 {
				return r, errCount
			}
		case strings.EqualFold(options[0], "BLOCK") && !r.blocks:
			if r.blocks = true; !ok || n < 0 {
				return r, errBlock
			}
			if n > 0 && n < math.MaxInt64/int64(time.Millisecond) {
				r.deadline = time.Now().Add(time.Duration(n) * time.Millisecond)
			}
		default:
			return r, changesstate.Syntax.SyntaxError(args)
		}
	}
	r.count = cmp.Or(r.count, defaultCount)
	return r, resp.Reply{}
}

// refusal is an error reply on its way through functions that return errors.
type refusal struct{ resp.Reply }

func (r refusal) Error() string { return r.Str }

// Changes implements session.Changes.
func (s *Service) Changes(c *core.Client, db int, spec *core.Spec, args []string, timeout func() context.Context, gone func() <-chan struct{}) ([]byte, error) {
	r := reader{cluster: s.cfg.Cluster, state: s.cfg.State, shortage: s.cfg.Shortage, client: c, spec: spec}
	err := s.serve(&r, db, args, timeout, gone)
	if refused, ok := errors.AsType[refusal](err); ok {
		return refused.Append(nil, resp.Wire), nil
	} else if err != nil {
		return nil, err
	}
	return r.found.Reply(r.cursor.text(s.cluster(), r.name)), nil
}

func (s *Service) serve(r *reader, db int, args []string, timeout func() context.Context, gone func() <-chan struct{}) error {
	var bad resp.Reply
	if r.request, bad = parseRequest(db, args); bad.IsError() {
		return refusal{bad}
	}
	r.name = r.watch.Name()
	for unused := *r; ; *r = unused {
		switch err := s.follow(r, args, timeout, gone); {
		case !errors.Is(err, errMissedGroup):
			return err
		case !r.mayRestart:
			return refusal{errCompacted}
		}
	}
}

// follow reads from the request's cursor, or from a new one, and waits for events if the request blocks.
func (s *Service) follow(r *reader, args []string, timeout func() context.Context, gone func() <-chan struct{}) error {
	var bad resp.Reply
	if r.from == "0" || r.from == "$" {
		r.mayRestart = true
		if err := r.start(timeout()); err != nil {
			return err
		}
	} else if r.cursor, bad = parseCursor(r.from, s.cluster(), r.name); bad.IsError() {
		return refusal{bad}
	}
	if !r.blocks || r.cursor.Syncing {
		return r.read(timeout())
	}
	w := s.waiters.add(r.name)
	defer s.waiters.remove(r.name, w)
	if err := r.read(timeout()); err != nil || r.found.Count > 0 {
		return err
	}
	r.mayRestart = false
	recheck := time.AfterFunc(r.recheckAfter(), w.doubt)
	defer recheck.Stop()
	for {
		if r.unfinished { // events that the user may not read filled the last attempt
			w.doubt()
		}
		woken, bad := s.cfg.Sleep(r.client, r.spec, args, r.deadline, w.news, gone)
		if bad.IsError() {
			return refusal{bad}
		}
		var err error
		if groups := core.GroupSet(w.groups.Swap(0)); w.unsure.Swap(false) || !woken || !r.readNews(timeout(), groups) {
			err = r.read(timeout())
			recheck.Reset(r.recheckAfter())
		}
		if err != nil || r.found.Count > 0 || !woken || !r.deadline.IsZero() && time.Now().After(r.deadline) {
			return err
		}
	}
}
