package storage

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
)

func TestPopulateAfterACrash(t *testing.T) {
	build := func(d *Dir) error {
		return errors.Join(os.MkdirAll(d.join("group-1", "log"), 0o700), d.Load(), d.Update(func(*NodeFile) {}))
	}
	for _, installing := range []bool{false, true} {
		dir := Dir{Path: t.TempDir()}
		var crashed sync.WaitGroup
		crashed.Go(func() {
			t.Error(Populate(dir.Path, func(d *Dir) error {
				if installing {
					if err := errors.Join(build(d), os.Rename(d.GroupPath(1), dir.GroupPath(1))); err != nil {
						return err
					}
				}
				runtime.Goexit()
				return nil
			}))
		})
		crashed.Wait()
		if _, err := OpenDir(dir.Path); err == nil || !strings.Contains(err.Error(), "rerun coordd restore") {
			t.Fatalf("installing %v: OpenDir: %v", installing, err)
		}
		if err := errors.Join(Populate(dir.Path, build), dir.Load()); err != nil || Exists(dir.join(restoringDir)) {
			t.Errorf("installing %v: second attempt: %v", installing, err)
		}
	}
}
