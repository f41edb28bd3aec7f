package follow

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/resputil"
)

// listLibraries returns the code of each function library, by name.
func listLibraries(ctx context.Context, c *conn) (map[string]string, error) {
	r, err := c.do(ctx, "FUNCTION", "LIST", "WITHCODE")
	if reply, ok := errors.AsType[replyError](err); ok && strings.HasPrefix(reply.text, "ERR unknown command") {
		return nil, nil // before Redis 7
	}
	libraries := map[string]string{}
	for _, library := range r.Elems {
		libraries[resputil.Field(library, "library_name").Str] = resputil.Field(library, "library_code").Str
	}
	return libraries, err
}

// bothLibraries leaves out the source's libraries that --skip-unsupported skips.
func (f *follower) bothLibraries(ctx context.Context) (source, target map[string]string, err error) {
	if source, err = listLibraries(ctx, &f.source); err == nil {
		target, err = listLibraries(ctx, &f.target)
	}
	if err != nil || !f.cfg.Options.SkipUnsupported {
		return source, target, err
	}
	info, err := f.target.do(ctx, "INFO")
	if err != nil {
		return nil, nil, err
	}
	capacity := migrate.ParseCapacity(remote.ParseInfo(info.Str))
	for name, code := range source {
		if code == target[name] {
			continue
		}
		if _, refusal := capacity.TryLibrary(code); refusal != "" {
			f.noticeOnce("skip library "+name, fmt.Sprintf("skipping function library %.100q: %s", name, refusal))
			delete(source, name)
		}
	}
	return source, target, nil
}

// copyFunctions makes the imported libraries equal to the source's. The stream holds
// only the effects of functions, so this need not happen at a particular offset.
func (f *follower) copyFunctions(ctx context.Context) error {
	source, target, err := f.bothLibraries(ctx)
	if err != nil {
		return err
	}
	// Deleting first lets a function move from one library to another.
	for name := range f.libraries {
		if code, exists := target[name]; exists && code != source[name] {
			if err := f.deleteLibrary(ctx, name); err != nil {
				return err
			}
		}
		if source[name] == "" {
			f.disownLibrary(name)
		}
	}
	for name, code := range source {
		existing, exists := target[name]
		if existing == code {
			f.ownLibrary(name) // another shard may have loaded it
			continue
		}
		if exists && !f.libraries[name] && !f.cfg.Options.Replace {
			return fmt.Errorf("the source loaded function library %q, which already exists in coordd; --replace overwrites it", name)
		}
		f.ownLibrary(name)
		if _, err := f.ask(ctx, &f.target, []string{"FUNCTION", "LOAD", "REPLACE", code}); err != nil {
			return fmt.Errorf("function library %q: %w", name, err)
		}
	}
	f.functionsStale = false
	return nil
}

// deleteLibrary retries until every group has answered. FUNCTION LIST shows only one group,
// so it cannot tell whether an interrupted deletion reached the others.
func (f *follower) deleteLibrary(ctx context.Context, name string) error {
	return f.retry(ctx, "coordd", func() error {
		_, err := f.target.do(ctx, "FUNCTION", "DELETE", name)
		if reply, ok := errors.AsType[replyError](err); ok && strings.HasPrefix(reply.text, "ERR Library not found") {
			return nil
		}
		return err
	})
}
