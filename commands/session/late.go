package session

import (
	"context"
	"slices"
	"strconv"
	"time"

	"coordd/commands"
	"coordd/internal/renewal"
	"coordd/internal/submit"
	"coordd/store"
)

// lateReply is the wait for a reply from which a renewal without EARLY gets that time back.
const lateReply = time.Second

// successfulRenewals returns 1 if an answered op is such a renewal and has succeeded. For a transaction it
// returns such a bit for each command.
func (o *op) successfulRenewals(table *commands.Table) (bits uint32) {
	if !o.renews() || o.early || o.err != nil || o.extra().blocked != nil {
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

// reportLateRenewals proposes renewal.LateCommand for those among ops. It does not block.
func (x *executor) reportLateRenewals(ops []op, waited time.Duration) {
	if x.node.Replication.FeatureVersion() < store.FeatureV6 {
		return
	}
	head := []string{renewal.LateCommand, strconv.FormatInt(waited.Milliseconds(), 10)}
	byGroup := map[int][][]byte{}
	for i := range ops {
		o := &ops[i]
		report := func(args []string) {
			byGroup[o.group()] = append(byGroup[o.group()], commands.EncodeCommand(nil, x.state.DB, slices.Concat(head, args)))
		}
		if o.tx == nil && o.renewed != 0 {
			report(o.call.args)
		}
		for at, q := range o.queued() {
			if o.renewed&(1<<at) != 0 {
				report(q.Args)
			}
		}
	}
	for group, cmds := range byGroup { // if this fails, the TTLs count from the requests
		submit.Post(context.Background(), x.backend.log(group), renewal.Timeout, cmds, submit.Options{Renewal: true})
	}
}
