package server_test

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testport"
	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server"
	"coordd/server/servertest"
)

func withSentinelPort(t *testing.T) servertest.Option {
	return func(cfg *server.Config) { cfg.SentinelListener = listen(t, anyPort) }
}

// flatten returns the strings and numbers of a reply, separated by spaces.
func flatten(reply resp.Reply) string {
	if reply.Kind == resp.IntKind {
		return fmt.Sprint(reply.Int)
	}
	words := []string{reply.Str}
	for _, e := range reply.Elems {
		words = append(words, flatten(e))
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

// otherSentinels returns the sorted addresses of SENTINEL SENTINELS.
func otherSentinels(t *testing.T, opts redis.Options) (addrs []string) {
	t.Helper()
	sentinel := redis.NewSentinelClient(&opts)
	defer sentinel.Close()
	others, err := sentinel.Sentinels(t.Context(), "mymaster").Result()
	must(t, err)
	for _, other := range others {
		addrs = append(addrs, net.JoinHostPort(other["ip"], other["port"]))
	}
	slices.Sort(addrs)
	return addrs
}

// The replies are those of redis-server --sentinel, which however lacks QUIT and ONCE.
func TestSentinelPortClaimsNothingElse(t *testing.T) {
	srv := start(t, server.Config{SentinelListener: listen(t, anyPort), Groups: 2, Settings: map[string]string{"master-name": "shop"}})
	must(t, srv.WaitReady(t.Context()))
	c := dialRESP(t, srv.SentinelAddr())
	for line, want := range map[string]string{
		"PING":                                  "PONG",
		"ROLE":                                  "sentinel shop",
		"SENTINEL GET-MASTER-ADDR-BY-NAME shop": "127.0.0.1 " + port(srv.Addr()),
		"INFO replication cluster keyspace":     "",
		"SET a 1":                               "ERR unknown command 'SET', with args beginning with: 'a' '1'",
		"GET":                                   "ERR unknown command 'GET', with args beginning with:",
		"CLUSTER NODES":                         "ERR unknown command 'CLUSTER', with args beginning with: 'NODES'",
		"CONFIG GET databases":                  "ERR unknown command 'CONFIG', with args beginning with: 'GET' 'databases'",
		"MULTI":                                 "ERR unknown command 'MULTI', with args beginning with:",
		"REPLICAOF NO ONE":                      "ERR unknown command 'REPLICAOF', with args beginning with: 'NO' 'ONE'",
		"ONCE s 1 1 PERSIST s":                  "ERR unknown command 'PERSIST', with args beginning with: 's'",
		"PUBLISH news 1":                        "ERR Only HELLO messages are accepted by Sentinel instances.",
		"COMMAND COUNT":                         "16",
		"COMMAND LIST FILTERBY PATTERN s*ibe":   "subscribe",
		"COMMAND INFO get cluster|nodes":        "",
		"COMMAND DOCS get":                      "",
		"COMMAND GETKEYS GET a":                 "ERR Invalid command specified",
	} {
		if got := flatten(sendEach(t, c, line)); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	if got := flatten(sendEach(t, c, "HELLO 2")); !strings.HasSuffix(got, " mode sentinel modules") {
		t.Errorf("HELLO: %s", got)
	}
	info := sendEach(t, c, "INFO everything").Str
	requireFields(t, info, "redis_mode:sentinel", "tcp_port:"+port(srv.SentinelAddr()), "sentinel_masters:1",
		"master0:name=shop,status=ok,address="+srv.Addr()+",slaves=0,sentinels=1")
	if strings.Contains(info, "role:") || strings.Contains(info, "cluster_enabled:") {
		t.Errorf("INFO is that of a data server:\n%s", info)
	}
	requireFields(t, flatten(sendEach(t, c, "SENTINEL INFO-CACHE shop")), "role:master")

	info = sendEach(t, dialRESP(t, srv.Addr(), "SET a 1"), "INFO everything").Str
	if !strings.Contains(info, "redis_mode:standalone") || strings.Contains(info, "# Sentinel") {
		t.Errorf("INFO of the ordinary port:\n%s", info)
	}
}

func TestSentinelPortHasTheUsersAndLimitsOfTheNode(t *testing.T) {
	srv := start(t, server.Config{SentinelListener: listen(t, anyPort), Password: "secret"})
	admin := dialRESP(t, srv.Addr(), "AUTH secret", "ACL SETUSER finder on >pw +sentinel|masters", "CONFIG SET maxclients 2")
	c := dialRESP(t, srv.SentinelAddr())
	for _, step := range [][2]string{
		{"SENTINEL MASTERS", "NOAUTH "},
		{"AUTH finder pw", "OK"},
		{"SENTINEL MASTERS", "name mymaster "},
		{"SENTINEL FAILOVER mymaster", "NOPERM "},
	} {
		if got := flatten(sendEach(t, c, step[0])); !strings.HasPrefix(got, step[1]) {
			t.Errorf("%s: got %q, want %q", step[0], got, step[1])
		}
	}
	if reply, err := dialRESP(t, srv.SentinelAddr()).Receive(); !strings.Contains(reply.Str, "max number of clients") {
		t.Errorf("a third client got %q, %v", reply.Str, err)
	}
	if list := sendEach(t, admin, "CLIENT LIST").Str; !strings.Contains(list, "laddr="+srv.SentinelAddr()) {
		t.Errorf("CLIENT LIST:\n%s", list)
	}
}

// A client that checks the kind of server follows SENTINEL SENTINELS, and finds the master on an ordinary port.
func TestSentinelPortsLeadToEachOtherThroughAFailover(t *testing.T) {
	short.Skip(t)
	c := servertest.StartCluster(t, 3, withSentinelPort(t), servertest.WithSetting("groups", "3"), servertest.WithSetting("replicas", "3"))
	portless := c.AddNode(func(cfg *server.Config) { cfg.SentinelListener = nil })
	if srv := portless.Server(); srv.SentinelAddr() != srv.Addr() {
		t.Errorf("without a Sentinel port, SentinelAddr is %s", srv.SentinelAddr())
	}
	first, others := c.Nodes[0].Server(), []string{c.Nodes[1].Server().SentinelAddr(), c.Nodes[2].Server().SentinelAddr()}
	slices.Sort(others)
	testwait.Until(t, "the ordinary port to list all nodes", func() bool { return len(otherSentinels(t, redis.Options{Addr: first.Addr()})) == 3 })
	testwait.Until(t, "the other Sentinel ports", func() bool {
		return slices.Equal(otherSentinels(t, redis.Options{Addr: first.SentinelAddr()}), others)
	})

	events := dialRESP(t, first.SentinelAddr(), "SUBSCRIBE +switch-master")
	db := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{first.SentinelAddr()}})
	defer db.Close()
	must(t, db.MSet(t.Context(), "a", 1, "b", 2, "c", 3).Err())
	dialRESP(t, first.SentinelAddr(), "SENTINEL FAILOVER mymaster")
	message, err := events.Receive()
	must(t, err)
	words := strings.Fields(flatten(message))
	master := net.JoinHostPort(words[len(words)-2], words[len(words)-1])
	if !slices.ContainsFunc(c.Nodes, func(n *servertest.Node) bool { return n.Addr() == master }) {
		t.Errorf("%q names no ordinary port", words)
	}
}

func TestSentinelPortSubscribesWithoutAQuorumAndHearsNoData(t *testing.T) {
	short.Skip(t)
	c := servertest.StartCluster(t, 3, withSentinelPort(t), servertest.WithSetting("request-timeout", "10m"))
	srv := c.Nodes[0].Server()
	events := dialRESP(t, srv.SentinelAddr(), "PSUBSCRIBE news*")
	if n := sendEach(t, dialRESP(t, srv.Addr()), "PUBLISH news 1").Int; n != 0 {
		t.Errorf("a message reached %d clients of the Sentinel port", n)
	}
	if got := flatten(sendEach(t, events, "PING")); got != "pong" {
		t.Errorf("received %q", got)
	}

	// A node that has neither a leader nor another node's address names no master.
	testwait.Until(t, "the other nodes' addresses", func() bool { return len(otherSentinels(t, redis.Options{Addr: srv.Addr()})) == 2 })
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	dialRESP(t, srv.SentinelAddr(), "PSUBSCRIBE *")
	dialRESP(t, srv.SentinelAddr(), "SUBSCRIBE news")
	if addr := sendEach(t, dialRESP(t, srv.SentinelAddr()), "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"); len(addr.Elems) != 2 {
		t.Errorf("the master is %+v", addr)
	}
}

func TestSentinelPortIsAdvertisedOverTLS(t *testing.T) {
	short.Skip(t)
	cfg := loopbackTLS()
	c := servertest.StartCluster(t, 2, withSentinelPort(t), servertest.WithSetting("advertise-sentinel-port", "443"), func(c *server.Config) { c.TLSConfig = cfg })
	ln := listen(t, anyPort)
	srv := c.AddNode(func(c *server.Config) { c.SentinelListener = ln }).Server()
	testwait.Until(t, "the advertised ports", func() bool {
		return slices.Equal(otherSentinels(t, redis.Options{Addr: ln.Addr().String(), TLSConfig: cfg}), []string{"127.0.0.1:443", "127.0.0.1:443"})
	})
	if srv.SentinelAddr() != "127.0.0.1:443" {
		t.Errorf("SentinelAddr is %s", srv.SentinelAddr())
	}
}

func TestSentinelPortsForPlainAndTLSClients(t *testing.T) {
	short.Skip(t)
	freePort := func() string { return strconv.Itoa(testport.Free(t, 1)) }
	cfg := loopbackTLS()
	var secure []string
	c := servertest.StartCluster(t, 2, withSentinelPort(t), func(c *server.Config) {
		c.TLSConfig, c.Settings["tls-port"], c.Settings["sentinel-tls-port"] = cfg, freePort(), freePort()
		secure = append(secure, "127.0.0.1:"+c.Settings["sentinel-tls-port"])
	})
	testwait.Until(t, "each kind of client to get its own port", func() bool {
		plain := otherSentinels(t, redis.Options{Addr: c.Nodes[0].Server().SentinelAddr()})
		encrypted := otherSentinels(t, redis.Options{Addr: secure[0], TLSConfig: cfg})
		return slices.Equal(plain, []string{c.Nodes[1].Server().SentinelAddr()}) && slices.Equal(encrypted, secure[1:])
	})
}

func TestAPauseSparesTheSentinelPort(t *testing.T) {
	short.Skip(t)
	srv := servertest.Start(t, withSentinelPort(t)).Server()
	sentinel := dialRESP(t, srv.SentinelAddr())
	dialRESP(t, srv.Addr(), "CLIENT PAUSE 3600000 ALL")
	if got := flatten(sendEach(t, sentinel, "PING")); got != "PONG" {
		t.Errorf("received %q", got)
	}
}
