package server_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
)

func TestRevokedPasswordOverHTTPAfterARestart(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := servertest.StartCluster(t, 3, servertest.WithSetting("http-addr", anyPort), servertest.WithSetting("request-timeout", "1m"))
	late := c.Nodes[2]
	admin := dial(t, c.Nodes[0].Server())
	must(t, runLine(admin, "ACL SETUSER app on >old ~* +@all").Err())
	must(t, runLine(admin, "LOCK secret owner 600000").Err())
	must(t, connect(t, redis.Options{Dialer: late.Dial, Username: "app", Password: "old"}).DBSize(t.Context()).Err())
	late.Stop()
	must(t, runLine(admin, "ACL SETUSER app resetpass >new").Err())
	c.Nodes[0].Stop()
	c.Nodes[1].Stop()

	late.Restart()
	locks := func(password string) httpCall {
		return httpCall{url: "http://app:" + password + "@" + late.Server().HTTPAddr() + "/api/locks"}
	}
	locks("old").expect(t, "503") // the node does not know of the change, but has no copy to show either
	c.Nodes[0].Restart()
	testwait.Until(t, "the password to be refused", func() bool {
		got := locks("old").do()
		if strings.HasPrefix(got, "200") {
			t.Errorf("with the revoked password: %.200s", got)
		}
		return strings.HasPrefix(got, "401")
	})
	testwait.Until(t, "the new password to work", func() bool { return strings.HasPrefix(locks("new").do(), "200") })
}

func TestLostDirectoryIsAMetric(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	// The first start converts this file and then reopens it, which stops a node without a directory.
	srv := start(t, server.Config{Dir: dir})
	testwait.Until(t, "the votes are one record", func() bool {
		content, _ := os.ReadFile(filepath.Join(dir, "stable", "stable.db"))
		return bytes.Contains(content, []byte("terms and votes"))
	})
	must(t, srv.Close())
	srv = start(t, server.Config{Dir: dir, HTTPAddr: anyPort})
	awaitPage(t, srv, "/metrics", "coordd_data_directory_lost 0")
	must(t, srv.WaitReady(t.Context()))
	must(t, os.Rename(dir, dir+".old"))
	awaitPage(t, srv, "/metrics", "coordd_data_directory_lost 1")
}
