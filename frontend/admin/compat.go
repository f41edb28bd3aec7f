package admin

// Denied counts failed logins and permission checks.
//
// Deprecated: Report counters through Config.Stats.
type Denied struct{ Auth, Command, Key, Channel uint64 }

// nodeStats stands in for a nil Config.Stats, with the counters in Node. It gains no new fields.
func (a *admin) nodeStats(section string) []Stat {
	switch section {
	case "Persistence":
		b := a.Node().Backups
		return []Stat{{"backups_completed", b.Completed}, {"backup_failures", b.Failed}}
	case "Stats":
		n := a.Node()
		return []Stat{
			{"total_connections_received", n.Connections}, {"total_commands_processed", n.Commands},
			{"total_net_input_bytes", n.BytesIn}, {"total_net_output_bytes", n.BytesOut},
			{"rejected_connections", n.Rejected}, {"expired_subkeys", n.ExpiredMembers},
			{"expired_keys", n.Expired}, {"evicted_keys", n.Evicted},
			{"evicted_scripts", n.EvictedScripts}, {"keyspace_hits", n.Hits},
			{"keyspace_misses", n.Misses}, {"pubsub_channels", uint64(n.Audience.Channels)},
			{"pubsub_patterns", uint64(n.Audience.Patterns)}, {"pubsubshard_channels", uint64(n.Audience.ShardChannels)},
			{"tracking_total_keys", uint64(n.Audience.TrackedKeys)}, {"tracking_total_items", uint64(n.Audience.TrackedItems)},
			{"tracking_total_prefixes", uint64(n.Audience.TrackedPrefixes)}, {"total_error_replies", n.Errors},
			{"client_query_buffer_limit_disconnections", n.InputOverruns}, {"client_output_buffer_limit_disconnections", n.OutputOverruns},
			{"acl_access_denied_auth", n.Denied.Auth}, {"acl_access_denied_cmd", n.Denied.Command},
			{"acl_access_denied_key", n.Denied.Key}, {"acl_access_denied_channel", n.Denied.Channel},
		}
	}
	return nil
}
