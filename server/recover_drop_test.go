package server_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/internal/testing/short"
	"coordd/raftfsm"
	"coordd/server"
	"coordd/server/standalone"
)

func TestRecoverDropsKeys(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := startPlaced(t, 1, make([][]int, 1))
	db, dir := c.client(0), c.Nodes[0].Dir()
	lease := runLine(db, "LEASE GRANT 600000").Val().(string)
	for _, line := range []string{
		"HSET prices f " + strings.Repeat("v", 10<<10), "COPY prices day:1", "COPY prices day:2 DB 1", "LOCK day:lock me 600000",
		"LEASE DO " + lease + " SADD day:pool m", "SAVE", "HSET day:1 g v", "COPY prices day:3", "SET later v",
	} {
		must(t, runLine(db, line).Err())
	}
	c.Nodes[0].Kill()
	_, err := standalone.Recover(dir, standalone.RecoverOptions{Drop: []string{"day:*"}}, func(findings []raftfsm.Finding) error {
		for _, want := range []string{"dropped 3 keys of the snapshot (0 MB), and 2 written", `"day:2" of database 1 (10 KB)`} {
			if !strings.Contains(fmt.Sprint(findings), want) {
				t.Errorf("%v lacks %s", findings, want)
			}
		}
		return nil
	})
	must(t, err)
	db = cacheClient(t, start(t, server.Config{Dir: dir}).Addr())
	play(t, `
		KEYS day:* -> [day:lock]
		HLEN prices -> 1
		GET later -> v
		LEASE INFO `+lease+` -> map[attached:[] attachments:0
		SELECT 1 -> OK
		DBSIZE -> 0`, db)
}
