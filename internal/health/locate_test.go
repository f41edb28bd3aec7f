package health

import (
	"reflect"
	"testing"
)

func TestLocateListsVoters(t *testing.T) {
	r := Report{
		Nodes: []Node{{ID: "a", Addr: "a:1"}, {ID: "b", PeerAddr: "b:2", Up: true}, {ID: "joining", Up: true}},
		Groups: []Group{
			{ID: 0},
			{ID: 1, Slots: [][2]int{{1, 4431}, {4433, 9634}}},
			{ID: 2, Slots: [][2]int{{4432, 4432}}, Leader: "b", Replicas: []Replica{{Node: "a", Voter: true}, {Node: "b", Voter: true}, {Node: "joining"}}},
		},
	}
	leader := Host{ID: "b", Name: "b:2", Up: true}
	want := Locations{{Slot: 4432, Group: 2, Leader: &leader, Replicas: []Host{{ID: "a", Name: "a:1"}, leader}}}
	if got, err := r.Locate([]string{"report"}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if got, err := r.Locate([]string{""}); err == nil {
		t.Errorf("a slot without a group: got %+v", got)
	}
}
