package settings

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func mustParse(t *testing.T, args []string, env ...string) Settings {
	t.Helper()
	s, err := parseSettings(args, env...)
	if err != nil {
		t.Fatalf("parseSettings(%q): %v", args, err)
	}
	return s
}

func TestDefaults(t *testing.T) {
	want := Settings{
		Addr:                   "127.0.0.1:6379",
		PeerAddr:               "127.0.0.1:16379",
		Advertise:              "127.0.0.1:6379",
		PeerAdvertise:          "127.0.0.1:16379",
		Dir:                    "./coordd-data",
		Ephemeral:              "no",
		BootstrapExpect:        1,
		Groups:                 1,
		MasterName:             "mymaster",
		TLSCluster:             "no",
		RequestTimeout:         10 * time.Second,
		Reads:                  "quorum",
		Redirect:               "no",
		SelfRepair:             "no",
		LeaveOnShutdown:        "no",
		Placement:              Placement{DeadNodeTimeout: 5 * time.Minute},
		Backups:                Backups{Interval: time.Hour, Keep: 24},
		HTTP:                   HTTP{HTTPTLS: "no", MetricsAuth: "no", Pprof: "no"},
		DNS:                    DNS{DNSPrefix: "svc:", DNSMaxStale: 24 * time.Hour},
		ClusterEnabled:         "yes",
		RaftLog:                "wal",
		DefaultSnapshotEntries: true, DefaultSnapshotBytes: true, SnapshotEntries: 16384,
		SnapshotBytes:    64 << 20,
		HeartbeatTimeout: 500 * time.Millisecond,
		ElectionTimeout:  500 * time.Millisecond,
		LogLevel:         "info",
		Process:          Process{LogFormat: "text", Daemonize: "no"},
		Redis:            RedisFiles{RDB: "dump.rdb", AOF: "appendonly.aof", AOFDir: "appendonlydir"},
		Replicated:       map[string]string{},
		Runtime: map[string]string{
			"request-max-steps": "1000000000", "script-max-steps": "1000000000", "script-max-memory": "536870912", "changes-retention": "300", "changes-max-bytes": "33554432",
			"once-retention": "300", "once-max-memory": "67108864", "fence-max-released": "100000", "request-max-memory": "0",
			"client-list-scope": "node", "report-role": "actual", "pipeline-order": "yes", "maxclients": "10000", "timeout": "0", "tcp-keepalive": "300",
			"proto-max-bulk-len": "536870912", "client-query-buffer-limit": "1073741824", "max-feature-version": "0", "disk-reserve": "0",
			"slowlog-log-slower-than": "10000", "slowlog-max-len": "128", "latency-monitor-threshold": "0",
			"latency-tracking": "yes", "enable-debug-command": "no", "maxmemory": "0", "protected-mode": "yes",
			"maxmemory-policy": "noeviction", "maxmemory-samples": "5", "lfu-log-factor": "10", "lfu-decay-time": "1",
			"tls-auth-clients": "yes", "tracking-table-max-keys": "1000000", "acllog-max-len": "128", "acl-pubsub-default": "resetchannels",
			"stream-node-max-entries": "100", "stream-node-max-bytes": "4096", "stream-idmp-duration": "100", "stream-idmp-maxsize": "100",
		},
	}
	if got := mustParse(t, nil); !reflect.DeepEqual(got, want) {
		t.Errorf("defaults are\n%+v, want\n%+v", got, want)
	}
}

func TestPrecedence(t *testing.T) {
	file := writeFile(t, "coordd.conf", "# the groups\n\n  groups\t4 \r\nmaster-name 'in file'\n")
	other := writeFile(t, "other.conf", "groups 5\n")
	quoted := writeFile(t, "quoted.conf", "groups 6\nrequirepass \"a # \\\"b\\\" \"\n")
	for _, c := range []struct {
		name       string
		args, env  []string
		groups     int
		wantErrors string
	}{
		{"default", nil, nil, 1, ""},
		{"file", []string{"--config", quoted}, nil, 6, ""},
		{"file named by a variable", nil, []string{"COORDD_CONFIG=" + other}, 5, ""},
		{"the flag's file, not the variable's", []string{"--config", quoted}, []string{"COORDD_CONFIG=" + other}, 6, ""},
		{"variable over file", []string{"--config", quoted}, []string{"COORDD_GROUPS=7"}, 7, ""},
		{"flag over variable", []string{"--groups", "8"}, []string{"COORDD_GROUPS=7"}, 8, ""},
		{"flag over all", []string{"--groups", "8", "--config", quoted}, []string{"COORDD_GROUPS=7"}, 8, ""},
		{"an empty variable is unset", []string{"--config", quoted}, []string{"COORDD_GROUPS="}, 6, ""},
		{"what is overridden is not looked at", []string{"--groups", "8"}, []string{"COORDD_GROUPS=x"}, 8, ""},
		{"bad value in the file", []string{"--config", file}, nil, 0, file + `:4: master-name: "in file" is not a name`},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := parseSettings(c.args, c.env...)
			if c.wantErrors != "" {
				if err == nil || !strings.HasPrefix(err.Error(), c.wantErrors) {
					t.Fatalf("error is %v, want %s", err, c.wantErrors)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if s.Groups != c.groups {
				t.Errorf("groups is %d, want %d", s.Groups, c.groups)
			}
		})
	}
	if s := mustParse(t, []string{"--config", quoted}); s.Requirepass != `a # "b" ` {
		t.Errorf("the quoted password is %q", s.Requirepass)
	}
}

// valueOf gives each setting a value that differs from its default and is
// allowed beside all the others.
func valueOf(t *testing.T, row setting) string {
	t.Helper()
	values := map[string]string{
		"addr":                "127.0.0.2:7000",
		"dir":                 "/srv/coordd",
		"peer-addr":           "127.0.0.2:17001",
		"advertise":           "one.example:7000",
		"peer-advertise":      "one.example:17001",
		"bootstrap-expect":    "3",
		"join":                "one.example:17001,two.example:17001",
		"groups":              "5",
		"master-name":         "coord",
		"max-feature-version": "9",
		"changes-retention":   "60",
		"changes-max-bytes":   "2097152", "request-max-memory": "33554432",
		"request-max-steps":         "5000000",
		"script-max-steps":          "5000",
		"script-max-memory":         "1048576",
		"fence-max-released":        "15",
		"once-retention":            "30",
		"once-max-memory":           "65536",
		"requirepass":               "open sesame",
		"aclfile":                   "/etc/coordd/users.acl",
		"maxclients":                "77",
		"timeout":                   "60",
		"tcp-keepalive":             "0",
		"request-timeout":           "3s",
		"reads":                     "lease",
		"redirect":                  "yes",
		"proto-max-bulk-len":        "2097152",
		"client-query-buffer-limit": "4194304",
		"tls-port":                  "7443",
		"cluster-announce-tls-port": "443",
		"tls-cert-file":             "/etc/coordd/node.pem",
		"tls-key-file":              "/etc/coordd/key.pem",
		"tls-ca-cert-file":          "/etc/coordd/ca.pem",
		"tls-ca-cert-dir":           "/etc/coordd/cas",
		"tls-auth-clients":          "optional",
		"tls-protocols":             "TLSv1.3",
		"tls-cluster":               "yes",
		"raft-log":                  "bolt",
		"snapshot-entries":          "100",
		"snapshot-bytes":            "2048",
		"disk-reserve":              "4096",
		"heartbeat-timeout":         "1s",
		"election-timeout":          "2s",
		"log-level":                 "debug",

		"port": "7000", "bind": "127.0.0.2", "unixsocket": "/run/coordd.sock", "unixsocketperm": "770",
		"log-format": "json", "logfile": "/var/log/coordd.log", "pidfile": "/run/coordd.pid", "daemonize": "yes",

		"replicas": "3", "zone": "eu-1a", "dead-node-timeout": "30s", "leave-on-shutdown": "yes", "remove-dead-after": "45s",

		"backup-dir":      "/var/backups",
		"backup-interval": "5m0s",
		"backup-keep":     "3",

		"cluster-port":                "7100",
		"cluster-tls-port":            "7543",
		"advertise-cluster-port":      "100",
		"advertise-cluster-tls-port":  "543",
		"sentinel-port":               "7200",
		"sentinel-tls-port":           "7643",
		"advertise-sentinel-port":     "200",
		"advertise-sentinel-tls-port": "643",
		"pipeline-order":              "no",
		"client-list-scope":           "cluster",
		"metrics-pools":               "svc:*",
		"metrics-queues":              "mail:*",
		"report-role":                 "master",
		"cluster-enabled":             "no",
		"self-repair":                 "yes",
		"http-addr":                   "127.0.0.1:9121",
		"dns-addr":                    "127.0.0.1:8653",
		"dns-prefix":                  "pool:",
		"dns-max-answers":             "1",
		"dns-max-srv-answers":         "100",
		"dns-max-stale":               "1m0s",
		"ephemeral":                   "yes",
		"http-tls":                    "yes",
		"http-hosts":                  "a.example",
		"metrics-auth":                "yes",
		"pprof":                       "yes",

		"slowlog-log-slower-than":           "-1",
		"slowlog-max-len":                   "12",
		"latency-monitor-threshold":         "100",
		"latency-tracking":                  "no",
		"latency-tracking-info-percentiles": "50 75.5",
		"notify-keyspace-events":            "AKE",
		"client-output-buffer-limit":        "normal 0 0 0 slave 1 2 3 pubsub 4 5 6",
		"tracking-table-max-keys":           "13",
		"stream-node-max-entries":           "7",
		"stream-node-max-bytes":             "512",
		"stream-idmp-duration":              "60",
		"stream-idmp-maxsize":               "15",
		"acllog-max-len":                    "14",
		"acl-pubsub-default":                "allchannels",
		"enable-debug-command":              "local",
		"maxmemory":                         "104857600",
		"maxmemory-policy":                  "allkeys-lfu",
		"maxmemory-samples":                 "9",
		"lfu-log-factor":                    "3",
		"lfu-decay-time":                    "2",
		"protected-mode":                    "no",
	}
	value, ok := values[row.name]
	if !ok {
		t.Fatalf("give the new setting %s a value here", row.name)
	}
	return value
}

// single leaves out the settings that are only another way to give others.
func single(rows []setting) []setting {
	var some []setting
	for _, row := range rows {
		if !slices.Contains([]string{"config", "requirepass-file", "cluster-secret-file", "cluster-secret"}, row.name) {
			some = append(some, row)
		}
	}
	return some
}

func TestEverySettingCanBeGivenInThreePlaces(t *testing.T) {
	var args, env, lines []string
	rows := single(new(Settings).rows())
	for _, row := range rows {
		value := valueOf(t, row)
		args = append(args, "--"+row.name, value)
		env = append(env, envName(row.name)+"="+value)
		lines = append(lines, row.name+" "+value)
	}
	file := writeFile(t, "coordd.conf", strings.Join(lines, "\n"))

	byFlag, byEnv, byFile := mustParse(t, args), mustParse(t, nil, env...), mustParse(t, []string{"--config", file})
	byFile.Config = ""
	byEnv.Redis.Dir = byFlag.Dir                                    // Redis reads no variable
	byEnv.Bind = mustParse(t, nil, "COORDD_BIND="+byFlag.Bind).Bind // it has no effect beside addr
	if !reflect.DeepEqual(byFlag, byEnv) {
		t.Errorf("flags and variables differ:\n%+v\n%+v", byFlag, byEnv)
	}
	if !reflect.DeepEqual(byFlag, byFile) {
		t.Errorf("flags and the file differ:\n%+v\n%+v", byFlag, byFile)
	}
	config := byFlag.RedisConfig()
	for _, row := range rows {
		if got, want := config[row.redisName()], valueOf(t, row); got != want {
			t.Errorf("CONFIG GET %s is %q, want %q", row.redisName(), got, want)
		}
	}
}

func TestEveryFieldHasASetting(t *testing.T) {
	var args []string
	for _, row := range single(new(Settings).rows()) {
		args = append(args, "--"+row.name, valueOf(t, row))
	}
	changed, defaultValue := reflect.ValueOf(mustParse(t, args)), reflect.ValueOf(mustParse(t, nil))
	for i := range changed.NumField() {
		field := changed.Type().Field(i).Name
		if !slices.Contains([]string{"AdvertiseLocal", "Config", "ExternalTLS", "RequirepassFile", "SecretFile", "Secrets", "Users"}, field) &&
			reflect.DeepEqual(changed.Field(i).Interface(), defaultValue.Field(i).Interface()) {
			t.Errorf("no setting changes the field %s", field)
		}
	}
}

func TestBadValues(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"--groups 0", `--groups: "0" is not an integer from 1 to 64`},
		{"--groups 65", `--groups: "65" is not an integer from 1 to 64`},
		{"--groups x\ny", `--groups: "x\ny" is not an integer from 1 to 64`},
		{"--addr localhost", `--addr: "localhost" is not HOST:PORT`},
		{"--addr ::1:6379", `--addr: "::1:6379" is not HOST:PORT`},
		{"--addr localhost:0", `--addr: port 0 disables the plain port, so tls-port is required`},
		{"--addr ::1:0", `--addr: "::1:0" is not HOST:PORT`},
		{"--tls-port 7000", `--tls-port: TLS requires a certificate and key: set tls-cert-file`},
		{"--tls-port 7000 --tls-cert-file a", `--tls-port: TLS requires a certificate and key: set tls-key-file`},
		{"--tls-port 7000 --tls-cert-file a --tls-key-file a", `--tls-port: verifying client certificates requires a CA: set tls-ca-cert-file or tls-ca-cert-dir, or tls-auth-clients no`},
		{"--tls-cluster yes", `--tls-cluster: TLS requires a certificate and key: set tls-cert-file`},
		{"--tls-cluster yes --tls-cert-file a --tls-key-file a --tls-auth-clients no", `--tls-cluster: verifying peer certificates requires a CA: set tls-ca-cert-file or tls-ca-cert-dir`},
		{"--tls-port 6379 --tls-cert-file a --tls-key-file a --tls-auth-clients no", `--tls-port: 6379 is already the plain port`},
		{"--tls-port 16379 --tls-cert-file a --tls-key-file a --tls-auth-clients no", `--tls-port: 16379 is already the peer port`},
		{"--tls-port 7000 --tls-protocols TLSv1.1", `--tls-protocols: "TLSv1.1": argument must be TLSv1.2, TLSv1.3 or both: older versions can be broken, and are not offered`},
		{"--tls-auth-clients maybe", `--tls-auth-clients: "maybe": argument(s) must be one of the following: no, yes, optional`},
		{"--cluster-secret abcdefghijklmnop", `--cluster-secret: other users of the machine can read the command line: use cluster-secret-file or the environment variable COORDD_CLUSTER_SECRET`},
		{"--cluster-secret-file /nowhere/secret", `--cluster-secret-file: open /nowhere/secret: no such file or directory`},
		{"--addr 10.1.2.3:6379", `--addr: ` + openPeerPortError("10.1.2.3:16379")},
		{"--addr 10.1.2.3:6379 --peer-addr 10.1.2.3:7", `--peer-addr: ` + openPeerPortError("10.1.2.3:7")},
		{"--addr host.example:6379", `--addr: ` + openPeerPortError("host.example:16379")},
		{"--addr localhost:65536", `--addr: "localhost:65536" has no port from 1 to 65535`},
		{"--addr localhost:redis", `--addr: "localhost:redis" has no port from 1 to 65535`},
		{"--addr localhost:60000", `--addr: localhost:60000 is too high for a peer port 10000 above it: set peer-addr too`},
		{"--peer-addr 127.0.0.1:6379", `--peer-addr: 127.0.0.1:6379 is already the client address`},
		{"--advertise 0.0.0.0:6379", `--advertise: "0.0.0.0:6379" is a wildcard address and cannot be dialed: use a specific host`},
		{"--advertise [::]:6379", `--advertise: "[::]:6379" is a wildcard address and cannot be dialed: use a specific host`},
		{"--advertise :6379", `--advertise: ":6379" is a wildcard address and cannot be dialed: use a specific host`},
		{"--peer-advertise 0.0.0.0:1", `--peer-advertise: "0.0.0.0:1" is a wildcard address and cannot be dialed: use a specific host`},
		{"--addr 0.0.0.0:6379 --join b:1", `--addr: a wildcard address cannot be advertised: set advertise and peer-advertise to HOST:PORT`},
		{"--addr [::]:6379 --advertise a:1 --join b:1", `--addr: a wildcard address cannot be advertised: set peer-advertise to HOST:PORT`},
		{"--addr :6379 --peer-advertise a:1", `--addr: a wildcard address cannot be advertised: set advertise to HOST:PORT`},
		{"--peer-addr 0.0.0.0:7", `--peer-addr: a wildcard address cannot be advertised: set peer-advertise to HOST:PORT`},
		{"--join a", `--join: "a" is not HOST:PORT`},
		{"--join a:1,", `--join: "" is not HOST:PORT`},
		{"--join a:1,a:1", `--join: "a:1" is listed twice`},
		{"--join 0.0.0.0:1", `--join: "0.0.0.0:1" is a wildcard address and cannot be dialed: use a specific host`},
		{"--join 127.0.0.1:16379", `--join: 127.0.0.1:16379 is this node itself: name another node of the cluster`},
		{"--bootstrap-expect 3", `--bootstrap-expect: 3 nodes cannot find one another: set join to their peer addresses`},
		{"--bootstrap-expect 3 --join 127.0.0.1:16379", `--bootstrap-expect: 3 nodes cannot find one another: set join to their peer addresses`},
		{"--bootstrap-expect 1 --join a:1", `--bootstrap-expect: a node cannot both bootstrap alone and join a cluster: remove bootstrap-expect or join`},
		{"--bootstrap-expect 0", `--bootstrap-expect: "0" is not an integer from 1 to 9`},
		{"--request-timeout 10", `--request-timeout: "10" is not a duration with a unit, such as 10s or 500ms`},
		{"--request-timeout 1ms", `--request-timeout: "1ms" is not between 100ms and 10m0s`},
		{"--timeout 10s", `--timeout: "10s" is not a whole number of seconds, 0 or more`},
		{"--timeout -1", `--timeout: "-1" is not a whole number of seconds, 0 or more`},
		{"--proto-max-bulk-len 1k", `--proto-max-bulk-len: "1k" is less than 1048576 bytes`},
		{"--proto-max-bulk-len 1tb", `--proto-max-bulk-len: "1tb" is not a size, such as 1048576, 512mb or 1gb`},
		{"--proto-max-bulk-len 9999999999gb", `--proto-max-bulk-len: "9999999999gb" is too large`},
		{"--snapshot-bytes -1", `--snapshot-bytes: "-1" is not a size, such as 1048576, 512mb or 1gb`},
		{"--reads fast", `--reads: "fast" is not one of quorum, lease, stale`},
		{"--raft-log file", `--raft-log: "file" is not one of wal, bolt`},
		{"--slowlog-max-len -1", `--slowlog-max-len: "-1": argument must be between 0 and 9223372036854775807 inclusive`},
		{"--enable-debug-command maybe", `--enable-debug-command: "maybe": argument(s) must be one of the following: no, yes, local`},
		{"--notify-keyspace-events Q", `--notify-keyspace-events: "Q": Invalid event class character. Use 'Ag$lshzxeKEtmdn'.`},
		{"--log-level loud", `--log-level: "loud" is not one of debug, info, warn, error`},
		{"--master-name a b", `--master-name: "a b" is not a name of letters, digits, and . - _`},
		{"--heartbeat-timeout 2s --election-timeout 500ms", `--election-timeout: 500ms is less than heartbeat-timeout, which is 2s`},
		{"--election-timeout 100ms", `--election-timeout: 100ms is less than heartbeat-timeout, which is 500ms`},
		{"--requirepass-file /nowhere/password", `--requirepass-file: open /nowhere/password: no such file or directory`},
		{"--requirepass a --requirepass-file b", `--requirepass-file: --requirepass also sets a password: use only one`},
		{"--config /nowhere/coordd.conf", `--config: open /nowhere/coordd.conf: no such file or directory`},
	} {
		t.Run(c.args, func(t *testing.T) {
			_, err := parseSettings(splitFlags(c.args))
			if err == nil || err.Error() != c.want {
				t.Fatalf("error is\n%v, want\n%s", err, c.want)
			}
			if usage := errors.Is(err, ErrInvalid); usage == strings.Contains(c.want, "no such file") {
				t.Errorf("is a usage error: %v", usage)
			}
		})
	}
}

// splitFlags splits at the blanks before "--", so that values may hold some.
func splitFlags(line string) []string {
	var args []string
	for i, part := range strings.Split(line, " --") {
		if i > 0 {
			part = "--" + part
		}
		name, value, hasValue := strings.Cut(part, " ")
		args = append(args, name)
		if hasValue {
			args = append(args, value)
		}
	}
	return args
}

func TestBadValuesElsewhere(t *testing.T) {
	for _, c := range []struct {
		name, file, env, want string // FILE in want stands for the path
	}{
		{"variable", "", "COORDD_GROUPS=no", `COORDD_GROUPS: "no" is not an integer from 1 to 64`},
		{"file's value", "\n# x\ngroups no", "", `FILE:3: groups: "no" is not an integer from 1 to 64`},
		{"file's name", "grops 1", "", `FILE:1: unknown setting "grops" (did you mean groups?); see coordd help serve`},
		{"file without a value", "groups", "", `FILE:1: groups: missing value; write an empty value as ""`},
		{"file names a file", "config x", "", `FILE:1: config: use include to read another file`},
		{"an equals sign", "requirepass=a", "", `FILE:1: requirepass: separate the name and value with a space, not =`},
		{"open double quote", `requirepass "a`, "", `FILE:1: requirepass: the value is not a valid double-quoted string`},
		{"more after the quote", `requirepass "a" b`, "", `FILE:1: requirepass: the value is not a valid double-quoted string`},
		{"open single quote", `requirepass 'a`, "", `FILE:1: requirepass: the value is not a valid single-quoted string`},
		{"more after the single quote", `requirepass 'a' b'`, "", `FILE:1: requirepass: the value is not a valid single-quoted string`},
		{"wildcard", "addr 0.0.0.0:1\nadvertise a:1\njoin b:1", "",
			`FILE:1: addr: a wildcard address cannot be advertised: set peer-advertise to HOST:PORT`},
	} {
		t.Run(c.name, func(t *testing.T) {
			env := []string{c.env}
			path := ""
			if c.file != "" {
				path = writeFile(t, "100%.conf", c.file)
				env = append(env, "COORDD_CONFIG="+path)
			}
			_, err := parseSettings(nil, env...)
			if want := strings.ReplaceAll(c.want, "FILE", path); err == nil || err.Error() != want {
				t.Fatalf("error is\n%v, want\n%s", err, want)
			}
			if !errors.Is(err, ErrInvalid) {
				t.Error("it is no usage error")
			}
		})
	}
}

func TestDerivedSettings(t *testing.T) {
	s := mustParse(t, strings.Fields("--addr [::1]:7000 --join a:1,b:1"))
	if s.PeerAddr != "[::1]:17000" || s.PeerAdvertise != "[::1]:17000" || s.Advertise != "[::1]:7000" {
		t.Errorf("addresses are %+v", s)
	}
	if s.BootstrapExpect != 0 {
		t.Errorf("a node that joins founds a cluster of %d", s.BootstrapExpect)
	}
	s = mustParse(t, strings.Fields("--addr 0.0.0.0:7000 --advertise a:7000 --peer-advertise a:17000 --bootstrap-expect 3 --join a:17000,b:17000,c:17000"), secret)
	if s.PeerAddr != "0.0.0.0:17000" || s.BootstrapExpect != 3 || len(s.Join) != 3 {
		t.Errorf("settings are %+v", s)
	}
}

// secret is a variable that a node on another host than the loopback needs.
const secret = "COORDD_CLUSTER_SECRET=sixteen letters.\n"

// openPeerPortError is how a peer port is refused that strangers can reach.
func openPeerPortError(addr string) string {
	return "other machines can reach the peer port " + addr + " and join without authentication: " +
		"set cluster-secret-file to a file with 16 random characters or more, the same on all nodes, or tls-cluster; " +
		"for a single node, put peer-addr on 127.0.0.1"
}

// The cluster's secrets come from a file or a variable, one a line, and are
// shown to nobody.
func TestClusterSecrets(t *testing.T) {
	two := []string{"the first one of two", "the second one"}
	file := writeFile(t, "secret", "\n"+two[0]+" \r\n\n"+two[1]+"\n")
	for _, s := range []Settings{
		mustParse(t, []string{"--cluster-secret-file", file}),
		mustParse(t, nil, "COORDD_CLUSTER_SECRET="+strings.Join(two, "\n")),
	} {
		if !slices.Equal(s.Secrets, two) {
			t.Errorf("secrets are %q", s.Secrets)
		}
		for name, value := range s.RedisConfig() {
			if strings.Contains(value, " one") {
				t.Errorf("CONFIG GET %s tells %q", name, value)
			}
		}
	}
	empty := writeFile(t, "empty", "\n \n")
	for _, c := range []struct{ args, want string }{
		{"--cluster-secret-file " + file, "--cluster-secret-file: COORDD_CLUSTER_SECRET also sets a secret: use only one"},
		{"--tls-cluster yes --tls-cert-file a --tls-key-file a --tls-ca-cert-file a", "--tls-cluster: cannot be combined with a cluster secret: use only one"},
	} {
		if _, err := parseSettings(strings.Fields(c.args), secret); err == nil || err.Error() != c.want {
			t.Errorf("%s: %v", c.args, err)
		}
	}
	if _, err := parseSettings([]string{"--cluster-secret-file", empty}); err == nil || !strings.HasSuffix(err.Error(), "holds no secret") {
		t.Errorf("an empty file: %v", err)
	}
}

// A peer port that other machines can reach is fine with a secret or with
// certificates, and on the loopback without either.
func TestPeerPortsThatMayBeReached(t *testing.T) {
	for _, c := range []struct {
		args string
		env  []string
	}{
		{"--addr 10.1.2.3:6379", []string{secret}},
		{"--addr 10.1.2.3:6379 --tls-cluster yes --tls-cert-file a --tls-key-file a --tls-ca-cert-dir a", nil},
		{"--addr 10.1.2.3:6379 --peer-addr 127.0.0.9:7", nil},
		{"--addr localhost:6379", nil},
		{"--addr [::1]:6379", nil},
	} {
		mustParse(t, strings.Fields(c.args), c.env...)
	}
}

// Without a plain port all that is derived from it comes from tls-port.
func TestTLSAlone(t *testing.T) {
	s := mustParse(t, strings.Fields("--addr 127.0.0.1:0 --tls-port 7000 --tls-cert-file a --tls-key-file a --tls-auth-clients no"))
	if s.PeerAddr != "127.0.0.1:17000" || s.Advertise != "127.0.0.1:7000" || s.PlainPort() != 0 || s.AnnouncedTLSPort() != 7000 {
		t.Errorf("settings are %+v", s)
	}
	config := s.RedisConfig()
	if config["port"] != "0" || config["tls-port"] != "7000" {
		t.Errorf("CONFIG GET tells port %s and tls-port %s", config["port"], config["tls-port"])
	}
}

func TestPasswordFile(t *testing.T) {
	s := mustParse(t, []string{"--requirepass-file", writeFile(t, "password", "se cret\r\n")})
	if s.Requirepass != "se cret" {
		t.Errorf("the password is %q", s.Requirepass)
	}
	for _, content := range []string{"", "\n", "two\nlines\n"} {
		path := writeFile(t, "password", content)
		_, err := parseSettings(nil, "COORDD_REQUIREPASS_FILE="+path)
		want := "COORDD_REQUIREPASS_FILE: the file must contain the password on a single line"
		if err == nil || err.Error() != want {
			t.Errorf("%q: error is %v", content, err)
		}
	}
}

func TestSizes(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "7b": 7, "1k": 1000, "1kb": 1024, "2M": 2e6, "2Mb": 2 << 20, "3g": 3e9, "3GB": 3 << 30,
		"9223372036854775807": math.MaxInt64,
	} {
		if got, err := parseSize(text); err != nil || got != want {
			t.Errorf("parseSize(%q) = %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "mb", "1.5mb", "1 mb", "1bb", "+1", "-1", "9223372036854775808", "9007199254740993kb"} {
		if got, err := parseSize(text); err == nil {
			t.Errorf("parseSize(%q) = %d", text, got)
		}
	}
}

func TestRedisConfig(t *testing.T) {
	config := mustParse(t, []string{"--dir", "data", "--log-level", "info"}).RedisConfig()
	dir, err := filepath.Abs("data")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"bind": "127.0.0.1", "port": "6379", "dir": dir, "requirepass": "", "maxclients": "10000",
		"timeout": "0", "tcp-keepalive": "300", "proto-max-bulk-len": "536870912",
		"client-query-buffer-limit": "1073741824", "loglevel": "notice", "reads": "quorum", "join": "",
	} {
		if got, ok := config[name]; !ok || got != want {
			t.Errorf("%s is %q (%v), want %q", name, got, ok, want)
		}
	}
	config["reads"] = "spoiled"
	if again := mustParse(t, nil).RedisConfig(); again["reads"] != "quorum" {
		t.Error("one caller's change is seen by the next")
	}
	wild := mustParse(t, strings.Fields("--addr :7000 --advertise a:1 --peer-advertise a:2"), secret).RedisConfig()
	if wild["bind"] != "* -::*" || wild["port"] != "7000" {
		t.Errorf("a wildcard is bind %q port %q", wild["bind"], wild["port"])
	}
}

// What others are told of a node stands under Redis's names.
func TestAnnouncedAddresses(t *testing.T) {
	const tls = " --tls-cert-file a --tls-key-file a --tls-auth-clients no"
	for args, want := range map[string][6]string{ // ip, hostname, type, port, TLS port, bus port
		"": {"127.0.0.1", "", "ip", "6379", "0", "16379"},
		"--advertise one.example:7000 --peer-advertise one.example:17001":         {"", "one.example", "hostname", "7000", "0", "17001"},
		"--addr [::1]:7000 --tls-port 7001 --cluster-announce-tls-port 443" + tls: {"::1", "", "ip", "7000", "443", "17000"},
		"--addr 127.0.0.1:0 --tls-port 7001" + tls:                                {"127.0.0.1", "", "ip", "0", "7001", "17001"},
	} {
		config := mustParse(t, strings.Fields(args)).RedisConfig()
		for i, name := range []string{"cluster-announce-ip", "cluster-announce-hostname", "cluster-preferred-endpoint-type",
			"cluster-announce-port", "cluster-announce-tls-port", "cluster-announce-bus-port"} {
			if config[name] != want[i] {
				t.Errorf("%q: %s is %q, want %q", args, name, config[name], want[i])
			}
		}
	}
}

func writeFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func parseSettings(args []string, environ ...string) (Settings, error) {
	flags := map[string]string{}
	for pair := range slices.Chunk(args, 2) {
		flags[strings.TrimPrefix(pair[0], "--")] = pair[1]
	}
	values, err := FromProcess(flags, environ, "")
	if err != nil {
		return Settings{}, err
	}
	return values.Parse(ExternalTLS{})
}
