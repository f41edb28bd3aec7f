package main

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/health"
	"coordd/server/servertest"
)

func dialNode(t *testing.T, addr string) *remote.Conn {
	t.Helper()
	conn, err := (&remote.Options{Addr: addr}).Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestLocatePrintsKeys(t *testing.T) {
	addr := servertest.Start(t, servertest.WithSetting("groups", "3")).Addr()
	for _, c := range []struct {
		keys []string
		want string // with single spaces, and @ for the leader and the replicas
	}{
		{[]string{"report"}, "report 4432 2 @\n"},
		{[]string{"report", "web"}, "report 4432 2 @\nweb 9635 3 @\n\nThe keys are in 2 groups. Keys with the same {hash tag} share one.\n"},
		{[]string{"web", "jobs"}, "web 9635 3 @\njobs 9631 3 @\n\nThe keys share group 3 but not a slot, so a reshard can separate them.\n"},
		{[]string{"web", "{web}:a"}, "web 9635 3 @\n{web}:a 9635 3 @\n\nThe keys share group 3 and a slot, so they stay together in a reshard.\n"},
		{[]string{""}, `"" 0 3 @` + "\n"},
		{[]string{"a b"}, `"a b" 9817 3 @` + "\n"},
		{[]string{"\xff"}, `"\xff" 7920 2 @` + "\n"},
		{[]string{"a\nb\x1b[31m"}, `"a\nb\x1b[31m" 14758 1 @` + "\n"},
		{[]string{"--", "--json"}, "--json 13528 1 @\n"},
	} {
		got := output(t, append([]string{"cluster", "locate", "--addr", addr}, c.keys...)...)
		want := "KEY SLOT GROUP LEADER REPLICAS\n" + strings.ReplaceAll(c.want, "@", addr+" "+addr)
		if regexp.MustCompile(" +").ReplaceAllString(got, " ") != want {
			t.Errorf("%q: got\n%swant\n%s", c.keys, got, want)
		}
	}
}

func TestLocateAsJSON(t *testing.T) {
	node := servertest.Start(t)
	got := output(t, "cluster", "locate", "--addr", node.Addr(), "--json", "", "\xff")
	host := fmt.Sprintf(`{"id":%q,"name":%q,"up":true}`, node.Server().ID(), node.Addr())
	want := fmt.Sprintf(`{"keys":[{"key":"","slot":0,%[1]s},{"key_base64":"/w==","slot":7920,%[1]s}],"same_group":true,"same_slot":false}`,
		`"group":1,"leader":`+host+`,"replicas":[`+host+`]`)
	if strings.Join(strings.Fields(got), "") != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestLocateErrors(t *testing.T) {
	users := writeFile(t, "users.acl", "user default on nopass ~* &* +@all\nuser app on nopass ~* +@all -@dangerous\nuser monitor on nopass +cluster|status\n")
	addr := servertest.Start(t, servertest.WithSetting("aclfile", users)).Addr()
	for args, want := range map[string]string{
		"":             "locate takes at least one KEY; see coordd help cluster locate",
		"-key1":        "put -- before keys that begin with a dash",
		"a --adr b":    "did you mean --addr?",
		"a --user app": "NOPERM",
	} {
		err := run(t.Context(), strings.Fields("cluster locate --addr "+addr+" "+args), io.Discard, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", args, err, want)
		}
	}
	output(t, "cluster", "locate", "--addr", addr, "--user", "monitor", "a")
}

// With one replica, a key is lost with the node that locate names, and with no other.
func TestLocateFollowsPlacementAndFailures(t *testing.T) {
	nodes := servertest.StartCluster(t, 3, servertest.WithSetting("groups", "3")).Nodes
	for _, node := range nodes { // each must have learned the new voters, which it cannot once they are down
		output(t, "cluster", "replicas", "--addr", node.Addr(), "1")
	}
	var located struct{ Keys health.Locations }
	if err := json.Unmarshal([]byte(output(t, "cluster", "locate", "--addr", nodes[0].Addr(), "--json", "report")), &located); err != nil {
		t.Fatal(err)
	}
	replicas := located.Keys[0].Replicas
	if len(replicas) != 1 {
		t.Fatalf("got the replicas %v, want one", replicas)
	}
	at := slices.IndexFunc(nodes, func(n *servertest.Node) bool { return n.Addr() == replicas[0].Name })
	other, survivor := nodes[(at+1)%3], nodes[(at+2)%3]
	other.Kill()
	if _, err := dialNode(t, survivor.Addr()).Call("SET", "report", "x"); err != nil {
		t.Errorf("without a node that has no replica of the key: %v", err)
	}
	nodes[at].Kill()
	awaitClusterOutput(t, " none    "+replicas[0].Name+"(down)\n", survivor, "locate", "report")
	awaitClusterOutput(t, "no quorum", survivor, "locate", "report")
}

func TestLocateWarnsOfAReshard(t *testing.T) {
	var out strings.Builder
	warnAboutLocations(&out, health.Report{Reshard: &health.Reshard{Groups: 4, TotalSlots: 4096, From: 1, To: 4}})
	if want := "warning: a reshard is running, so keys may still move: 0 of 4096 slots moved"; !strings.HasPrefix(out.String(), want) {
		t.Errorf("got %q, want %q", &out, want)
	}
}
