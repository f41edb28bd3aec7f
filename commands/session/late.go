package session

import (
	"context"
	"slices"
	"strconv"
	"time"

	"coordd/commands"
	"coordd/commands/trait"
	"coordd/internal/renewal"
	"coordd/store"
)

// lateReply is the wait for a reply from which a renewal without EARLY gets that time back.
const lateReply = time.Second

// hasRenewed reports whether an answered op is such a renewal, and has succeeded.
func (o *op) hasRenewed() bool {
	if o.spec == nil || !o.spec.Is(trait.Renews|trait.LeaseDo) || o.early || o.err != nil {
		return false
	}
	if o.wire != nil {
		return o.wire[0] == ':' && o.wire[1] != '0'
	}
	return o.view.Int > 0
}

// reportLateRenewals proposes renewal.LateCommand for those among ops. It does not block.
func (x *executor) reportLateRenewals(ops []op, waited time.Duration) {
	if x.node.Replication.FeatureVersion() < store.FeatureV6 {
		return
	}
	head := []string{renewal.LateCommand, strconv.FormatInt(waited.Milliseconds(), 10)}
	byGroup := map[int][][]byte{}
	for i := range ops {
		if o := &ops[i]; o.renewed && o.has().blocked == nil && classOf(o.spec, o.args) == commands.RenewalBatch {
			cmd := commands.EncodeCommand(nil, x.state.DB, slices.Concat(head, o.call.args))
			byGroup[o.group()] = append(byGroup[o.group()], cmd)
		}
	}
	lane := x.node.Replication.Renewal(context.Background())
	for group, cmds := range byGroup {
		g := x.router.Cluster.Group(group)
		go func() { // ends with its timeout
			ctx, cancel := context.WithTimeout(lane, renewal.Timeout)
			defer cancel()
			_, _ = g.Propose(ctx, cmds) // if it fails, the TTLs count from the requests
		}()
	}
}
