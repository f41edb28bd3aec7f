package main

import (
	"testing"
	"time"

	"coordd/cmd/coordd/internal/remote"
)

// A listing that takes long, in one read or in many, is no reason to use a copy.
func TestSlowListingsAreCurrent(t *testing.T) {
	for name, c := range map[string]struct {
		reads   int
		seconds string
	}{"one slow read": {1, "2.5"}, "many reads": {10, "0.25"}, "overdue reads": {2, "1.25"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := database{Options: remote.Options{Addr: newCLIRig(t, "", nil).addr, Timeout: time.Minute}}
			result, err := db.readListing(t.Context(), func(conn *remote.Conn) (_ listed, err error) {
				for i := 0; i < c.reads && err == nil; i++ {
					_, err = conn.Call("BLPOP", "empty", c.seconds)
				}
				return listed{}, err
			})
			if err != nil || result.isStale() {
				t.Errorf("got %+v, %v", result, err)
			}
		})
	}
}
