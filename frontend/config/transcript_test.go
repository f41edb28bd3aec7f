package config

import (
	"flag"
	"maps"
	"slices"
	"testing"

	"coordd/commands/transcript"
	"coordd/resp"
)

var update = flag.Bool("update", false, "write the replies into testdata; read the diff before you keep it")

func TestTranscriptsInProcess(t *testing.T) {
	transcript.PlayAll(t, newRig(t, nil), "testdata", transcript.Rules{Update: *update})
}

func TestTranscriptsAgainstRedis(t *testing.T) {
	player, ok := transcript.RedisPlayer(t)
	if !ok {
		return
	}
	transcript.PlayAll(t, player, "testdata", transcript.Rules{Redis: true, WallClock: true})
}

// leftOut are the settings of Redis that have no meaning here, and that no
// client is known to ask for.
var leftOut = []string{
	"aclfile", "aof-disable-auto-gc", "aof_rewrite_cpulist", "bgsave_cpulist", "bind-source-addr", "bio_cpulist",
	"cluster-config-file", "cluster-port",
	"ignore-warnings", "locale-collate", "oom-score-adj", "oom-score-adj-values", "proc-title-template",
	"repl-diskless-sync-max-replicas", "replica-ignore-disk-write-errors", "server_cpulist", "socket-mark-id",
	"syslog-facility", "syslog-ident", "unixsocketperm",
	"aof-rewrite-cpulist", "bgsave-cpulist", "bio-cpulist", "server-cpulist",
}

// fromRedis8 are settings that no Redis 7 has.
var fromRedis8 = []string{"stream-idmp-duration", "stream-idmp-maxsize"}

// newer are settings that came after Redis 7.0.
var newer = []string{
	"cluster-announce-human-nodename", "set-max-listpack-entries", "set-max-listpack-value",
	"hide-user-data-from-log", "max-new-connections-per-cycle", "max-new-tls-connections-per-cycle",
}

// otherwise are the settings whose value on a server that has just been started
// is not the one of Redis, because it would not be true.
var otherwise = []string{
	"appendfsync", "appendonly", "bind", "dir", "port", "replica-read-only", "replica-serve-stale-data",
	"slave-read-only", "slave-serve-stale-data", "save",
}

// Every setting of the real Redis is here, under its name and with its value,
// or in one of the lists above; and the lists say what is so.
func TestSettingsAgainstRedis(t *testing.T) {
	redis, ok := transcript.RedisClient(t)
	if !ok {
		return
	}
	reply, err := redis.Do("CONFIG", "GET", "*")
	if err != nil {
		t.Fatal(err)
	}
	theirs, ours := map[string]string{}, newRig(t, nil).settings.matching("*")
	for i := 0; i+1 < len(reply.Elems); i += 2 {
		theirs[reply.Elems[i].Str] = reply.Elems[i+1].Str
	}
	for _, name := range slices.Sorted(maps.Keys(theirs)) {
		value, here := ours[name]
		if left := slices.Contains(leftOut, name); here == left {
			t.Errorf("%s: here %v, said to be left out %v", name, here, left)
		}
		if differs := slices.Contains(otherwise, name); here && value != theirs[name] && !differs {
			t.Errorf("%s: %q, in Redis %q", name, value, theirs[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(ours)) {
		if _, there := theirs[name]; !there && !slices.Contains(fromRedis8, name) && !(transcript.OldRedis() && slices.Contains(newer, name)) {
			t.Errorf("%s: in Redis %s %v", name, transcript.RedisVersion(), there)
		}
	}
	for _, name := range otherwise {
		if _, here := ours[name]; !here {
			t.Errorf("%s is no setting", name)
		}
	}
}

// What CONFIG SET makes of a value is what Redis makes of it: the same refusal,
// or the same text in CONFIG GET.
func TestValuesAgainstRedis(t *testing.T) {
	player, ok := transcript.RedisPlayer(t)
	if !ok {
		return
	}
	r := newRig(t, nil)
	// What ends the connection, the process or the test; and what Redis takes
	// without saying what it takes. What has one value here is left out, too.
	passedOver := []string{"requirepass", "maxclients", "timeout", "repl-backlog-size", "maxmemory", "protected-mode",
		"hz", "shutdown-on-sigint", "shutdown-on-sigterm", "cluster-link-sendbuf-limit", "tls-protocols",
		"maxmemory-samples", // values above 64 stay accepted
		"maxmemory-policy"}  // the LRM policies are newer than Redis 7
	if transcript.OldRedis() {
		passedOver = slices.Concat(passedOver, newer, []string{"loglevel"}) // 7.2 has a word more
	}
	values := []string{"0", "1", "-1", "-2", "07", "+5", "70000", "4294967296", "9223372036854775807", "9223372036854775808", "1kb", "2MB", "3g", "1.5gb",
		"", " ", "yes", "NO", "maybe", "noeviction", "ALLKEYS-LRU", "KEA", "AKEgxm", "Q", "mKx$", "50 99", "101", "1e1 0", "900 1", "900", "0 1", "1 0",
		"pubsub 1mb 2mb 3", "pubsub 1mb 2mb", "replica 1 2 3 normal 4 5 6", "other 1 2 3", "pubsub x 1 2", "verbose"}
	for _, list := range redisSettings {
		for _, p := range list {
			if p.Scope == Immutable || p.Scope == fixed || slices.Contains(passedOver, p.Name) || slices.Contains(fromRedis8, p.Name) {
				continue
			}
			for _, value := range values {
				for _, args := range [][]string{{"CONFIG", "SET", p.Name, value}, {"CONFIG", "GET", p.Name}} {
					theirs, err := player.Do("", resp.RESP2, args)
					if err != nil {
						t.Fatalf("%q: %v", args, err)
					}
					ours, err := r.Do("", resp.RESP2, args)
					if err != nil {
						t.Fatal(err)
					}
					if a, b := flat(ours), flat(theirs); a != b {
						t.Errorf("%q with %q: %s, in Redis %s", args, value, a, b)
					}
				}
			}
		}
	}
}

// flat is a reply in one line.
func flat(r resp.Reply) string {
	text := r.Str
	for _, e := range r.Elems {
		text += " " + e.Str
	}
	return text
}
