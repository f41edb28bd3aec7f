package admin

import (
	"cmp"
	"fmt"

	"coordd/ring"
)

func (a *admin) infoReplication(p *page) {
	st := a.statusFor(p.client)
	if st.Leads {
		p.line("role", "master")
	} else {
		infoFollower(p, st)
		st.Replicas = nil
	}
	p.line("connected_slaves", len(st.Replicas))
	for i, r := range st.Replicas {
		host, port := ring.Node{ClientAddr: r.Addr}.Client()
		link := st.Links[r.Addr]
		fmt.Fprintf(p, "slave%d:ip=%s,port=%d,state=%s,offset=%d,lag=%d\r\n",
			i, host, port, either(link.Syncing, "send_bulk", "online"), r.Offset, int(link.Idle.Seconds()))
	}
	p.line("master_failover_state", "no-failover") // describes the FAILOVER command
	p.line("master_repl_offset", st.Offset)
}

func infoFollower(p *page, st Status) {
	host, port := ring.Node{ClientAddr: cmp.Or(st.LeaderAddr, st.StandInAddr)}.Client()
	up, idle := st.LeaderAddr != "", int(st.LeaderLink.Idle.Seconds())
	p.line("role", "slave")
	p.line("master_host", host)
	p.line("master_port", port)
	p.line("master_link_status", either(up, "up", "down"))
	p.line("master_last_io_seconds_ago", either(up, idle, -1))
	p.line("master_sync_in_progress", either(st.LeaderLink.Syncing, 1, 0))
	p.line("slave_read_repl_offset", max(st.Offset, st.Received))
	p.line("slave_repl_offset", st.Offset)
	if !up {
		p.line("master_link_down_since_seconds", idle)
	}
	p.line("slave_priority", either(st.Ineligible, 0, 100))
	p.line("slave_read_only", 0) // every node takes writes
}
