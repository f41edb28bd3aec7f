package simulation

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/frontend/config"
	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
	"coordd/server/standalone"
)

// restartWithFlags gives a node other flags than it has had, besides those of the cluster.
func restartWithFlags(t *testing.T, n *cluster.Node, common []string, flags ...string) {
	t.Helper()
	n.Stop(t)
	n.Args = slices.Concat(common, flags)
	n.Start(t)
}

// otherValues returns two values of a setting that are not its default.
func otherValues(name string) (first, second string) {
	switch name {
	case "maxmemory-policy":
		return "allkeys-lru", "volatile-ttl"
	case "notify-keyspace-events":
		return "lK", "lE"
	case "client-output-buffer-limit":
		const classes = "normal 0 0 0 slave 0 0 0 pubsub 0 0 "
		return classes + "1", classes + "2"
	}
	if config.Lookup(name).Kind.Max < 1<<20 {
		return "1001", "1002"
	}
	return "900000001", "900000002"
}

func TestAnEditOfAnyReplicatedSettingTakesEffect(t *testing.T) {
	var names []string
	for _, s := range standalone.Settings() {
		if config.Lookup(s.Name).Scope.Shared() {
			names = append(names, s.Name)
		}
	}
	stored := func(name string) string { value, _ := otherValues(name); return value }
	edited := func(name string) string { _, value := otherValues(name); return value }
	byDefault := func(name string) string { return config.Lookup(name).Default }
	flagsFor := func(value func(name string) string) (flags []string) {
		for _, name := range names {
			flags = append(flags, "--"+name, value(name))
		}
		return flags
	}
	simulate(t, 3, "--groups 3 --replicas 1", func(t *testing.T, c *sim.Cluster) {
		n, other := c.Nodes[0], c.Nodes[1]
		common := slices.Clone(n.Args)
		store := func() {
			for _, name := range names {
				other.Do(t, "CONFIG", "SET", name, stored(name))
			}
		}
		restart := func(step string, flags []string, want func(name string) string) {
			restartWithFlags(t, n, common, flags...)
			conn := connectAtOnce(t, n)
			for _, name := range names {
				here, there := conn.expect("CONFIG GET "+name, "...").Elems[1].Str, other.Do(t, "CONFIG", "GET", name).Elems[1].Str
				if here != want(name) || there != want(name) {
					t.Errorf("%s: %s is %q, and %q at another node; want %q", step, name, here, there, want(name))
				}
			}
		}
		store()
		restart("the default value is added", flagsFor(byDefault), byDefault)
		restart("the value is changed", flagsFor(edited), edited)
		store()
		restart("nothing is edited", flagsFor(edited), stored)
		settle()
		status := other.Do(t, "CLUSTER", "STATUS").Str
		for _, name := range names {
			if !strings.Contains(status, name+" is ") {
				t.Errorf("the status does not say that %s differs", name)
			}
		}
		restart("the value is removed", nil, byDefault)
	})
}

func TestAnEditThatNothingOverridesStaysOnItsNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		restartWithFlags(t, n, n.Args, "--maxmemory-samples", "7")
		connectAtOnce(t, n).expect("GET k", "nil")
		expect(t, n, "CONFIG GET maxmemory-samples", "...7...")
		expect(t, c.Nodes[1], "CONFIG GET maxmemory-samples", "...5...")
	})
}

func TestAnEditedACLFileRevokes(t *testing.T) {
	const admin, leaver, kept = "user default on nopass ~* &* +@all\n", "user leaver on >leaked ~* +@all\n", "ACL SETUSER kept on >k"
	for name, c := range map[string]struct {
		before   string
		commands []string // WRITE writes the file with the user
		after    string
	}{
		"deleted":            {admin + leaver, []string{kept}, admin},
		"another password":   {admin + leaver, []string{kept}, admin + "user leaver on >new"},
		"turned off":         {admin + leaver, []string{kept}, admin + "user leaver off >leaked"},
		"saved and deleted":  {admin, []string{"ACL SETUSER leaver on >leaked", "ACL SAVE", kept}, admin},
		"loaded and deleted": {admin, []string{"WRITE", "ACL LOAD", kept}, admin},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "users")
			write := func(content string) {
				if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			write(c.before)
			simulate(t, 3, "--aclfile "+path, func(t *testing.T, sc *sim.Cluster) {
				n := sc.Nodes[0]
				for _, line := range c.commands {
					if line == "WRITE" {
						write(admin + leaver)
					} else {
						expect(t, n, line, "OK")
					}
				}
				expect(t, n, "AUTH leaver leaked", "OK")
				write(c.after)
				restartWithFlags(t, n, n.Args)
				for _, at := range sc.Nodes {
					conn := connectAtOnce(t, at)
					conn.expect("AUTH leaver leaked", wrongPassword)
					conn.expect("AUTH kept k", "OK")
				}
			})
		})
	}
}

// All nodes get the same edit. One applies it, a command changes that, and only then another node restarts.
func TestAnEditIsAppliedOnce(t *testing.T) {
	const admin, leaver = "user default on nopass ~* &* +@all\n", "user leaver on >leaked ~* +@all\n"
	for _, route := range []string{"restart", "ACL LOAD", "ACL SAVE"} {
		t.Run(route, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "users")
			write := func(content string) {
				if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			write(admin)
			simulate(t, 3, "--aclfile "+path, func(t *testing.T, c *sim.Cluster) {
				first, second := c.Nodes[0], c.Nodes[1]
				expect(t, first, "ACL SETUSER leaver on >leaked ~* +@all", "OK")
				write(admin + leaver)
				if route == "restart" {
					restartWithFlags(t, first, first.Args)
				} else {
					expect(t, first, route, "OK")
				}
				connectAtOnce(t, first).expect("ACL DELUSER leaver", ":1")
				restartWithFlags(t, second, second.Args)
				connectAtOnce(t, second).send("GET k", "AUTH leaver leaked").receive("nil", wrongPassword)

				write(admin + "user leaver on >new")
				restartWithFlags(t, second, second.Args)
				connectAtOnce(t, second).expect("AUTH leaver new", "OK")
			})
		})
	}
	t.Run("flags", func(t *testing.T) {
		simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
			first, second := c.Nodes[0], c.Nodes[1]
			edit := []string{"--requirepass", "b", "--maxmemory-samples", "7"}
			expect(t, first, "CONFIG SET requirepass a", "OK")
			restartWithFlags(t, first, first.Args, edit...)
			connectAtOnce(t, first).send("AUTH b", "CONFIG SET maxmemory-samples 8", "CONFIG SET requirepass c").receive("OK", "OK", "OK")
			restartWithFlags(t, second, second.Args, edit...)
			connectAtOnce(t, second).send("AUTH c", "GET k", "CONFIG GET maxmemory-samples").receive("OK", "nil", "...8...")
		})
	})
}

// Each node has its own copy of the aclfile. A step is a node's number, and its command, a restart, or "has" and a user.
func TestCommandsBetweenTheRestartsOfAnEdit(t *testing.T) {
	for name, c := range map[string]struct{ before, steps, login string }{
		"a save keeps a revocation":   {"other", "0 has bob; 1 has bob; 0 ACL LOAD; 0 ACL DELUSER bob; 0 ACL SAVE; 1 restart", wrongPassword},
		"a node repeats its own edit": {"other", "0 has bob; 0 ACL LOAD; 0 ACL DELUSER bob; 0 ACL SAVE; 0 has bob; 0 restart", "OK"},
		"a node stores its old users": {"bob", "0 has other; 1 has other; 0 restart; 1 ACL SETUSER third; 1 restart", wrongPassword},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := func(node int) string { return filepath.Join(dir, strconv.Itoa(node)) }
			write := func(node int, user string) {
				if err := os.WriteFile(path(node), []byte("user "+user+" on >pw"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			simulate(t, 3, "", func(t *testing.T, sc *sim.Cluster) {
				for i, n := range sc.Nodes {
					write(i, c.before)
					restartWithFlags(t, n, n.Args, "--aclfile", path(i))
					time.Sleep(failoverTime)
				}
				for step := range strings.SplitSeq(c.steps, "; ") {
					i, action := int(step[0]-'0'), step[2:]
					if user, writes := strings.CutPrefix(action, "has "); writes {
						write(i, user)
					} else if action == "restart" {
						restartWithFlags(t, sc.Nodes[i], sc.Nodes[i].Args)
						time.Sleep(failoverTime)
					} else {
						sc.Nodes[i].Do(t, strings.Fields(action)...)
					}
				}
				for _, n := range sc.Nodes {
					connectAtOnce(t, n).expect("AUTH bob pw", c.login)
				}
			})
		})
	}
}

func TestAnEditedPasswordWaitsForAMajority(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		expect(t, n, "ACL SETUSER default >leaked -flushall", "OK")
		for _, other := range c.Others(n) {
			other.Kill(t)
		}
		restartWithFlags(t, n, n.Args, "--requirepass", "new")
		time.Sleep(2 * requestTimeout)
		intruder := connectAtOnce(t, n)
		intruder.expect("AUTH leaked", "OK") // provisional
		for _, key := range keysOfGroups(3) {
			intruder.expect("GET "+key, "-CLUSTERDOWN ...")
		}
		for _, other := range c.Others(n) {
			other.Start(t)
		}
		time.Sleep(2 * failoverTime)
		intruder.requireClosed()
		for _, at := range c.Nodes {
			conn := connectAtOnce(t, at)
			conn.send("AUTH leaked", "AUTH new", "GET k", "FLUSHALL").receive(wrongPassword, "OK", "nil", "-NOPERM ...")
		}
	})
}

func TestAGivenLimitIsNotLoweredLikeTheDefault(t *testing.T) {
	const script = "EVAL return#string.rep('x',2e7) 0"
	value := config.Lookup("script-max-memory").Default
	simulate(t, 1, "--request-max-memory 16mb", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		time.Sleep(time.Second)
		expect(t, n, script, "-ERR ...")
		restartWithFlags(t, n, n.Args, "--script-max-memory", value)
		time.Sleep(failoverTime)
		expect(t, n, script, ":20000000")
	})
}
