package admin

import (
	"strings"
	"testing"
	"time"
)

func TestInfoShowsLinksAndSnapshots(t *testing.T) {
	r := newRig(t)
	require := func(lines ...string) {
		t.Helper()
		info := r.ask(t, "", "INFO")
		for _, line := range lines {
			if !strings.Contains(info, line+"\r\n") {
				t.Errorf("INFO lacks %s", line)
			}
		}
	}
	link := Link{Idle: 3 * time.Second, Syncing: true}
	r.status.Replicas, r.status.Links = []Replica{{Addr: "h:1", Offset: 7}}, map[string]Link{"h:1": link}
	require("slave0:ip=h,port=1,state=send_bulk,offset=7,lag=3")
	r.status.Leads, r.status.LeaderLink, r.status.Ineligible, r.status.Received = false, link, true, 50
	require("master_last_io_seconds_ago:3", "master_sync_in_progress:1", "slave_priority:0", "slave_read_repl_offset:50")
	r.status.LeaderAddr = ""
	require("master_last_io_seconds_ago:-1", "master_link_down_since_seconds:3")
	r.node.Snapshotting, r.node.SnapshotFailed = true, true
	require("rdb_bgsave_in_progress:1", "aof_rewrite_in_progress:1", "rdb_last_bgsave_status:err", "aof_last_bgrewrite_status:err")
}
