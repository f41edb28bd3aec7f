package session

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/ring"
)

type fixedScope struct{ groups, moved core.GroupSet }

func (s *fixedScope) Groups() core.GroupSet { return s.groups }
func (s *fixedScope) AwaitLeaders()         {}
func (s *fixedScope) Moved(group int) bool  { return s.moved.Has(group) }
func (s *fixedScope) Leader(int) string     { return "other:1" }

// scopedRig has four groups and 100 keys. keysOf returns the sorted keys of some groups.
func scopedRig(t *testing.T, scope *fixedScope) (r *rig, keysOf func(core.GroupSet) []string) {
	r = newRig(t, 4)
	r.Session = r.handler.open(r.wire, core.NewClient(core.ClientConfig{ID: rigID + 1, Authenticated: true, Scope: scope}))
	var keys []string
	for i := range 100 {
		keys = append(keys, fmt.Sprintf("key%02d", i))
		r.expect(t, "SET "+keys[i]+" v", "+OK|")
	}
	return r, func(groups core.GroupSet) []string {
		return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !groups.Has(r.owner(key)) })
	}
}

func keysInReply(reply string) []string {
	keys := slices.DeleteFunc(strings.Split(reply, "|"), func(s string) bool { return !strings.HasPrefix(s, "key") })
	slices.Sort(keys)
	return keys
}

func TestScopeLimitsKeyspaceCommands(t *testing.T) {
	for groups := core.GroupSet(1); groups < 16; groups++ {
		scope := &fixedScope{groups: groups}
		r, keysOf := scopedRig(t, scope)
		want := keysOf(groups)
		r.expect(t, "DBSIZE", fmt.Sprintf(":%d|", len(want)))
		if got := keysInReply(r.serve("KEYS *")); !slices.Equal(got, want) {
			t.Errorf("groups %04b: KEYS returns %v, want %v", groups, got, want)
		}
		for range 20 {
			if got := keysInReply(r.serve("RANDOMKEY")); len(got) != 1 || !slices.Contains(want, got[0]) {
				t.Errorf("groups %04b: RANDOMKEY returns %v", groups, got)
			}
		}
		r.expect(t, "FLUSHALL\nRANDOMKEY", "+OK|$-1|")
		scope.groups = core.AllGroups
		r.expect(t, "DBSIZE", fmt.Sprintf(":%d|", 100-len(want)))
	}
}

func TestScanKeepsItsGroupsWhenLeadersChange(t *testing.T) {
	scope := &fixedScope{}
	r, keysOf := scopedRig(t, scope)
	for groups := core.GroupSet(1); groups < 16; groups++ {
		for _, count := range []string{"1", "7", "1000"} {
			scope.groups = groups
			pages := ""
			for cursor := "0"; pages == "" || cursor != "0"; scope.groups = scope.groups%15 + 1 {
				page := r.serve("SCAN " + cursor + " COUNT " + count)
				pages, cursor = pages+page, strings.Split(page, "|")[2]
				if _, err := strconv.ParseUint(cursor, 10, 53); err != nil {
					t.Fatalf("the cursor does not fit a JavaScript number: %v", err)
				}
			}
			if got, want := keysInReply(pages), keysOf(groups); !slices.Equal(got, want) {
				t.Errorf("groups %04b, COUNT %s: got %v, want %v", groups, count, got, want)
			}
		}
	}
}

func TestScopedConnectionLearnsOfNewLeader(t *testing.T) {
	scope := &fixedScope{groups: 0b0001}
	r, keysOf := scopedRig(t, scope)
	scope.moved = 0b0010
	moved, stayed := keysOf(0b0010)[0], keysOf(0b0100)[0]
	r.expect(t, "GET "+moved+"\nGET "+stayed, fmt.Sprintf("-MOVED %d other:1|$1|v|", ring.SlotOf(moved)))
	r.state.LibName = "go-redis(,go1.25)"
	r.expect(t, "GET "+moved, "$1|v|")

	r.state.Tracking.BCast = true
	r.serve("GET " + stayed)
	for group, want := range []bool{true, true, true, false} {
		if got := r.client.MayCache(group); got != want {
			t.Errorf("MayCache(%d) = %v", group, got)
		}
	}
}
