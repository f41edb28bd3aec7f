package main

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/resputil"
	"coordd/resp"
)

// absentTTL is the TTL of a member that is not in its pool.
const absentTTL = -2

const poolListHelp = `A set or sorted set is a pool once it has had a counted pick, a mark, a drain, a
reported failure, a registration or POOLDECLARE, or if its name starts with the node's
dns-prefix. It stays listed until it has no members, records or drains; see also
"coordd pool retire".

UP counts the members that can be picked. A drained member also counts as DOWN,
FAILED or EXPIRED if it is. Failed and expired members have left their pool, and stay
listed for a day or until they are back.`

const poolShowHelp = `A member is up, down (marked by PICKMARK), drained (by "coordd pool drain" or a
weight of 0), failed or expired. SINCE and REASON explain that STATE.

HEALTH disregards a drain, and has its own time and reason if it differs from the
state. It is "absent" if nothing but a drain is known.

A member that is not in the pool has no WEIGHT. OPEN counts the tickets of PICK LEAST
and BOUND; other picks have none.`

// scanPools visits the pools that match a pattern, or with all every set and sorted set.
func (db *database) scanPools(conn *remote.Conn, match string, all bool, visit func(remote.Row) bool) error {
	options := []string{"MATCH", match, "FULL"}
	if all {
		options = append(options, "INCLUDE", "")
	} else if db.number == 0 {
		settings, _ := conn.Call("CONFIG", "GET", "dns-prefix") // CONFIG may be forbidden
		if prefix := resputil.Field(settings, "dns-prefix").Str; prefix != "" {
			options = append(options, "INCLUDE", prefix)
		}
	}
	return conn.Scan([]string{"POOLSCAN"}, options, visit)
}

func poolListCommand(db *database) *cobra.Command {
	var all bool
	source := func(conn *remote.Conn, _ []string, match string, visit func(remote.Row) bool) error {
		return db.scanPools(conn, match, all, visit)
	}
	cmd := listing{
		use: "list", short: "List the pools, first those in which no member is up", long: poolListHelp, source: source,
		compare: func(a, b remote.Row) int {
			return cmp.Or(cmp.Compare(min(a.Number("up"), 1), min(b.Number("up"), 1)), cmp.Compare(a.Text("name"), b.Text("name")))
		},
		columns: []remote.Column{
			column("POOL", remote.TextCell("name")), column("UP", remote.IntCell("up")), column("DOWN", remote.IntCell("health-down")),
			column("DRAINED", remote.IntCell("drained")), column("FAILED", remote.IntCell("health-failed")), column("EXPIRED", remote.IntCell("health-expired")),
		},
	}.command(db)
	cmd.Flags().BoolVar(&all, "all", false, "list every set and sorted set")
	return cmd
}

// healthCell adds the time and reason if SINCE and REASON show those of a drain.
func healthCell(r remote.Row) string {
	if state := r.Text("state"); state != "drained" {
		return state
	}
	text := r.Text("health")
	if since := remote.TimeCell("health-since")(r); since != "" {
		text += " since " + since
	}
	if reason := r.Text("health-reason"); reason != "" {
		text += ": " + remote.Printable(reason)
	}
	return text
}

func memberListing(db *database) listing {
	ifPresent := func(cell func(remote.Row) string) func(remote.Row) string {
		return func(r remote.Row) string {
			if r.Number("ttl") == absentTTL {
				return ""
			}
			return cell(r)
		}
	}
	rank := func(r remote.Row) int {
		if r.Text("state") == "up" {
			return 1
		}
		return 0
	}
	return listing{
		use: "show POOL", short: "List the members of a pool, first those that are not up", long: poolShowHelp,
		source: poolMembers, exists: db.requirePool,
		compare: func(a, b remote.Row) int {
			return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Text("member"), b.Text("member")))
		},
		columns: []remote.Column{
			column("MEMBER", remote.TextCell("member")), column("STATE", remote.TextCell("state")),
			column("WEIGHT", ifPresent(remote.TextCell("weight"))), column("PICKS", ifPresent(remote.IntCell("picks"))),
			column("OPEN", ifPresent(remote.IntCell("outstanding"))), column("EXPIRES IN", remote.DurationCell("ttl")),
			column("SINCE", remote.TimeCell("since")), column("REASON", remote.TextCell("reason")), column("HEALTH", healthCell),
		},
	}
}

func poolMembers(conn *remote.Conn, operands []string, _ string, visit func(remote.Row) bool) error {
	info, err := conn.Call("PICKINFO", operands[0], "FULL")
	for member := range slices.Chunk(info.Elems, 2) {
		row := resp.Map(slices.Concat([]resp.Reply{resp.Bulk("member"), member[0]}, member[1].Elems)...)
		if !visit(remote.Row{Reply: row}) {
			break
		}
	}
	return err
}
