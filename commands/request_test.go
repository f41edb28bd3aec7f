package commands_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
)

// The encodings are in logs, and must never change.
func TestRequestEncoding(t *testing.T) {
	words := strings.Fields
	for text, want := range map[string]commands.Request{
		"SET k v": {},
		"coordd.from o coordd.short 4 coordd.full coordd.notouch coordd.usage lru 1 0 k 5 0 coordd.by me coordd.as u r o 7 SET k v": {
			Origin: "o", Shortage: core.ReserveFull, Full: true, NoTouch: true, Usage: words("lru 1 0 k 5 0"), Author: "me", User: words("u r o 7"),
		},
		"coordd.after a SET k v":      {After: "a"},
		"coordd.slots 0-9 SET k v":    {Slots: "0-9"},
		"coordd.lease-as u a SET k v": {LeaseUser: words("u a")},
		"coordd.notouch-view coordd.slots-view 0-9 coordd.as-view u r o 7 SET k v": {NoTouch: true, Slots: "0-9", User: words("u r o 7"), View: true},
		"coordd.lease-as-view u a SET k v":                                         {LeaseUser: words("u a"), View: true},
	} {
		args := words(text)
		want.Command = words("SET k v")
		want.Leased, want.Inner = want.Command, want.Command
		if got := commands.DecodeRequest(args); !reflect.DeepEqual(got, want) {
			t.Errorf("%s decodes as %+v", text, got)
		}
		if got := want.Encode(); !slices.Equal(got, args) {
			t.Errorf("%s encodes as %q", text, got)
		}
		for n := range args { // a truncated request still has a command
			if r := commands.DecodeRequest(args[:n+1]); len(r.Inner) == 0 {
				t.Errorf("%q has no command", args[:n+1])
			}
		}
	}
}

func TestRequestsOfATransaction(t *testing.T) {
	tx := commands.Transaction{Calls: []commands.Call{
		{DB: 1, Args: strings.Fields("coordd.lease-as u a lease do id fence name 1 SET k v")},
		{DB: 2, Args: strings.Fields("SET coordd.by fence")},
	}}
	var got []string
	for db, r := range commands.Requests(0, commands.By("me", tx.Encode(false))) {
		got = append(got, strings.Join([]string{string(rune('0' + db)), r.Lease, r.Leased[0], r.Inner[0]}, " "))
	}
	if want := []string{"1 id fence SET", "2  SET SET"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
