package session

import (
	"context"
	"slices"
	"strconv"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/internal/logcmd"
	"coordd/internal/renewal"
	"coordd/internal/submit"
	"coordd/ring"
)

// lateReply is the wait for a reply from which a renewal gets that time back. One with EARLY waits only
// if it cannot be answered with COMMITTED.
const lateReply = time.Second

// successfulRenewals returns 1 if an answered op is a renewal that apply has accepted. For a transaction it
// returns such a bit for each command. Success is a positive integer, as Spec.Renewal requires.
func (o *op) successfulRenewals(table *commands.Table) (bits uint32) {
	if !o.renews() || o.err != nil || o.extra().blocked != nil {
		return 0
	}
	reply := o.reply()
	if reply.Int > 0 {
		return 1
	}
	for i, q := range o.queued() {
		if i < len(reply.Elems) && reply.Elems[i].Int > 0 && renewalOf(table, q.Spec, q.Args) != noRenewal {
			bits |= 1 << i
		}
	}
	return bits
}

// reportLateRenewals proposes logcmd.RenewLate for those among ops. It does not block.
func (x *executor) reportLateRenewals(ops []op, waited time.Duration) {
	head := []string{logcmd.RenewLate, strconv.FormatInt(waited.Milliseconds(), 10)}
	reports := lateReports{backend: x.backend}
	for i := range ops {
		o := &ops[i]
		if o.tx == nil && o.renewed != 0 {
			reports.add(o.args[o.spec.Keys.First], o.db, slices.Concat(head, o.call.args))
		}
		for at, q := range o.queued() {
			if o.renewed&(1<<at) != 0 {
				reports.add(q.Args[q.Spec.Keys.First], o.db, slices.Concat(head, q.Args))
			}
		}
	}
	if len(reports.all) > 0 {
		slots := x.backend.routes.Cluster.Map()
		reports.post(slots)
		go reports.followMoves(slots)
	}
}

// lateReports delivers logcmd.RenewLate. If that fails, the TTLs count from the requests.
type lateReports struct {
	backend *backend
	all     []lateReport
}

type lateReport struct {
	cmd    []byte
	slot   uint16
	posted core.GroupSet
}

func (r *lateReports) add(key string, db int, args []string) {
	r.all = append(r.all, lateReport{cmd: core.EncodeCommand(nil, db, args), slot: ring.SlotOf(key)})
}

// post sends each report to the owner of its slot, unless that group has had it.
func (r *lateReports) post(slots *shard.Map) {
	byGroup := map[int][][]byte{}
	for i := range r.all {
		report := &r.all[i]
		if group := slots.Owner(report.slot); !report.posted.Has(group) {
			report.posted |= 1 << group
			byGroup[group] = append(byGroup[group], report.cmd)
		}
	}
	for group, cmds := range byGroup {
		submit.Post(context.Background(), r.backend.routes.Cluster.Group(group), renewal.Timeout, cmds, submit.Options{Renewal: true})
	}
}

// followMoves posts again for each new map, for one request timeout. The release of a slot may have waited
// for the same slow command, and then comes before the report.
func (r *lateReports) followMoves(slots *shard.Map) {
	timeout := time.After(r.backend.node.RequestTimeout)
	for {
		select {
		case <-slots.Replaced:
			slots = r.backend.routes.Cluster.Map()
			r.post(slots)
		case <-timeout:
			return
		case <-r.backend.node.Stopped:
			return
		}
	}
}
