package metrics

import "coordd/commands"

func collectPools(s *Scrape, pools selection[commands.PoolSummary]) {
	s.Gauge("named_pools_omitted", "Pools that metrics-pools selects, but that are too many or have unfit names.", float64(pools.omitted))
	for _, n := range pools.named {
		for state, members := range n.Summary.Members {
			s.Gauge("named_pool_members", "Members of a pool, also absent ones.", float64(members), n.labels("pool", "state", state)...)
		}
		for health, members := range n.Summary.Unhealthy {
			s.Gauge("named_pool_unhealthy_members", "Members of a pool that are down, failed or expired, also drained ones.", float64(members), n.labels("pool", "health", health)...)
		}
		s.Flag("named_pool_unavailable", "Whether no member of a pool is up.", n.Summary.Unavailable > 0, n.labels("pool")...)
	}
}

func collectPoolTotals(s *Scrape, group int, t commands.PoolTotals) {
	labels := groupLabel(group)
	s.Gauge("pools", "Pools, also empty ones with absent members.", float64(t.Pools), labels...)
	s.Gauge("pools_unavailable", "Pools in which no member is up.", float64(t.Unavailable), labels...)
	s.Gauge("pool_tickets", "Picks that await PICKDONE.", float64(t.Tickets), labels...)
	for health, n := range t.Unhealthy {
		s.Gauge("pool_unhealthy_members", "Members that are down, failed or expired, also drained ones, in all pools.", float64(n), append(groupLabel(group), "health", health)...)
	}
	for state, n := range t.Members {
		labels := append(groupLabel(group), "state", state)
		if state == "failed" || state == "expired" { // pool_members has always added up to the pools' sizes
			s.Gauge("pool_absent_members", "Members that have failed or expired, in all pools.", float64(n), labels...)
		} else {
			s.Gauge("pool_members", "Members of all pools.", float64(n), labels...)
		}
	}
}
