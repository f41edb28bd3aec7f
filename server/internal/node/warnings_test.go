package node

import (
	"log/slog"
	"strings"
	"testing"

	"coordd/frontend/acl"
	"coordd/server/internal/logging"
)

func TestStartupWarnings(t *testing.T) {
	const password = "COORDD_REQUIREPASS=hunter2"
	for _, c := range []struct{ flag, file, env, stored, want string }{
		{env: password},
		{env: "COORDD_REQUIRE_PASS=hunter2", want: "variable=COORDD_REQUIRE_PASS"},
		{env: "coordd_requirepass=hunter2", want: "variable=coordd_requirepass"},
		{env: "COORDD_REQUIREPASS=", want: "empty environment variable"},
		{env: "COORDD_PORT=7000"},
		{env: "COORDD_JOIN=a:16379,b:7000 COORDD_ADVERTISE=a:80 COORDD_PEER_ADVERTISE=a:16379"},
		{env: "COORDD_JOIN=a:16379,b:6379", want: "join needs the peer port, but 6379 is this node's client port; its peer port is 16379"},
		{env: "COORDD_JOIN=a:9379 COORDD_HTTP_ADDR=127.0.0.1:9379", want: "9379 is this node's HTTP port"},
		{env: "COORDD_PEER_ADVERTISE=a:6379", want: "peer-advertise needs the peer port"},
		{env: "COORDD_ADVERTISE=a:16379", want: "advertise needs the client port, but 16379 is this node's peer port; its client port is 6379"},
		{env: "COORDD_CLUSTER_PORT=6380 COORDD_ADVERTISE_CLUSTER_PORT=16379", want: "advertise-cluster-port needs the client port"},
		{env: "COORDD_PORT=7000 COORDD_ADDR=127.0.0.1:1", want: "because addr is set"},
		{env: "COORDD_PASSWORD=hunter2 " + password},
		{env: "COORDD_PASSWORD=hunter2", want: "set COORDD_REQUIREPASS"},
		{env: "COORDD_TLS_PORT=tcp://x:1 COORDD_CLUSTER_PORT=udp://x:1 COORDD_0_PORT=sctp://x:1 COORDD_HEADLESS_SERVICE_PORT_REDIS=1"},
		{flag: "--config", file: "hz 10\nsave 1 1\nmasterauth hunter2\nsave 2 2\nport 1", want: `settings="hz masterauth save"`},
		{flag: "--config", file: "user app on >x", env: password},
		{flag: "--config", file: "user default on nopass", env: password, want: "directive takes precedence"},
		{flag: "--config", file: "user app on >hunter2", stored: "on nopass", want: "user directives have no effect"},
		{env: "COORDD_PORT=tcp://x:1 COORDD_SERVICE_HOST=x COORDD_PORT_1_TCP_ADDR=x HOME=/"},
		{flag: "--config", file: "requirepass hunter2 # prod", want: "file:1: requirepass"},
		{flag: "--config", file: `requirepass "hunter2 # prod"`},
		{flag: "--config", file: "requirepass hunter2#"},
		{flag: "--requirepass-file", file: "hunter2 \n", want: "surrounding spaces"},
		{flag: "--aclfile", file: "user app on >hunter2", want: "clients need no password"},
		{flag: "--aclfile", file: "user app on >x", env: password, want: "aclfile takes precedence"},
		{flag: "--aclfile", file: "user default on >x", env: password, want: "aclfile takes precedence"},
		{flag: "--aclfile", file: "user default on >hunter2", env: password},
		{flag: "--aclfile", file: "user default off"},
		{flag: "--aclfile", file: "user default on >hunter2", stored: "on nopass", want: "ACL LOAD"},
		{env: password, stored: "on nopass", want: "CONFIG SET requirepass"},
		{flag: "--cluster-secret-file", file: "# a comment\nhunter2\nhunter3"},
		{flag: "--cluster-secret-file", file: "#hunter2", want: "starts with '#'"},
		{flag: "--cluster-secret-file", file: "hunter2 # prod", want: "the whole line"},
		{flag: "--cluster-secret-file", file: "Our secret:\nhunter2", want: "every line"},
	} {
		args, environ := []string{"--dir", t.TempDir()}, strings.Fields(c.env)
		if c.flag != "" {
			args = append(args, c.flag, writeFile(t, "file", c.file))
		}
		s, values := resolve(t, args, environ)
		var log strings.Builder
		handler := slog.NewTextHandler(&log, nil)
		s.Warn(slog.New(handler), values, environ)
		s.Secrets = nil // deriving keys is slow
		n, err := New(s, Options{Log: logging.NewQueue(handler)})
		if err != nil {
			t.Fatal(err)
		}
		if c.stored != "" {
			n.users.Adopt(acl.Decided{Index: 1, Users: map[string]string{"default": c.stored}})
		}
		log.WriteString(strings.Join(n.users.DefaultUser(false).Warnings, "\n"))
		if got := log.String(); !strings.Contains(got, c.want) || c.want == "" && got != "" || strings.Contains(got, "hunter2") {
			t.Errorf("%+v: logged %q", c, got)
		}
	}
}
