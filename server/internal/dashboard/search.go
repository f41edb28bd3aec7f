package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/commands"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/server/internal/httpd"
)

// The overview is polled, so it searches each database only so far. Each group takes at least one call.
const (
	searchCalls   = 500
	searchCount   = "2000"
	searchTimeout = 3 * time.Second
)

var (
	errSearchTooLarge = errors.New("there are too many keys")
	errSearchTooSlow  = fmt.Errorf("it takes over %v", searchTimeout)
)

// search looks for some rows of a cursor command with the option FULL.
type search struct {
	what, command string
	options       func(db int) []string
	wanted        func(row resp.Reply) bool
}

type searchResult struct {
	found   []finding // by database and name
	notices []string  // about what was not searched
}

type finding struct {
	db  int
	row resp.Reply
}

func (f finding) name() string { return resputil.Field(f.row, "name").Str }

// searchAll searches the databases side by side.
func (cfg Config) searchAll(r request, s search) searchResult {
	if user := httpd.Client(r.Request).Judge(); user != nil { // asking first keeps each poll out of ACL LOG
		if _, ok := user.Judge(cfg.Table.Lookup(strings.ToLower(s.command)), []string{s.command, "0"}); !ok {
			return searchResult{notices: []string{fmt.Sprintf("The search of %s needs permission for %s.", s.what, s.command)}}
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), searchTimeout)
	defer cancel()
	r.Request = r.WithContext(ctx)
	steps := make(chan searchStep)
	report := func(step searchStep) {
		select {
		case steps <- step:
		case <-ctx.Done():
		}
	}
	for db := range commands.Databases {
		go func() { // a read of a lost group can outlast ctx, up to the request timeout
			err := searchDatabase(r, db, s, func(row resp.Reply) { report(searchStep{finding: finding{db, row}}) })
			report(searchStep{finding: finding{db: db}, ended: true, err: r.copies.explain(err)})
		}()
	}
	all, failures := collectSteps(ctx, steps)
	order := func(a, b finding) int { return cmp.Or(cmp.Compare(a.db, b.db), cmp.Compare(a.name(), b.name())) }
	slices.SortFunc(all, order)
	all = slices.CompactFunc(all, func(a, b finding) bool { return order(a, b) == 0 }) // a scan may repeat rows
	return searchResult{all, s.explain(failures)}
}

// searchStep is a finding, or the end of a database's search.
type searchStep struct {
	finding
	ended bool
	err   error
}

// collectSteps returns when all databases have ended, or ctx has. It has the failure of each database, or nil.
func collectSteps(ctx context.Context, steps <-chan searchStep) (found []finding, failures []error) {
	failures = slices.Repeat([]error{errSearchTooSlow}, commands.Databases)
	for running := commands.Databases; running > 0; {
		select {
		case <-ctx.Done():
			return found, failures
		case step := <-steps:
			if !step.ended {
				found = append(found, step.finding)
			} else if ctx.Err() == nil {
				failures[step.db] = step.err
				running--
			}
		}
	}
	return found, failures
}

func searchDatabase(r request, db int, s search, visit func(row resp.Reply)) error {
	r, err := r.open(db)
	if err != nil {
		return err
	}
	defer r.session.Close()
	cursor := "0"
	for range searchCalls {
		reply, err := r.do(slices.Concat([]string{s.command, cursor, "COUNT", searchCount, "FULL"}, s.options(db))...)
		if err != nil {
			return err
		}
		for _, row := range reply.Elems[1].Elems {
			if s.wanted(row) {
				visit(row)
			}
		}
		if cursor = reply.Elems[0].Str; cursor == "0" {
			return nil
		}
	}
	return errSearchTooLarge
}

// explain returns a notice for each cause among the failures of the databases.
func (s search) explain(failures []error) (notices []string) {
	databases := map[string][]string{} // by cause
	for db, err := range failures {
		if err != nil {
			databases[err.Error()] = append(databases[err.Error()], strconv.Itoa(db))
		}
	}
	for cause, numbers := range databases {
		where := "database " + strings.Join(numbers, ", ")
		if len(numbers) == len(failures) {
			where = "all databases"
		}
		notices = append(notices, fmt.Sprintf("The search of %s is incomplete in %s: %s.", s.what, where, cause))
	}
	slices.Sort(notices)
	return notices
}
