package failover

import (
	"context"
	"net"

	"github.com/redis/go-redis/v9"
)

const (
	// WaitTurns is how many lock waiters may block for a time, beside those of WaitSlots.
	WaitTurns    = 16
	minWaitSlots = 8
	// requestsPerSlot is two because they overlap.
	requestsPerSlot = 2
	// requestsPerTurn adds two that remain from the turn before, and a poll.
	requestsPerTurn = 5
	// minEarlyPool lets many holds wait for COMMITTED at once.
	minEarlyPool = 256
)

// WaitSlots returns how many lock waiters of a client may block for as long as they need.
func WaitSlots(poolSize int) int { return max(minWaitSlots, poolSize/2/requestsPerSlot) }

// PoolOptions adapts a client's options to the separate pool for commands of mode m.
func (m Mode) PoolOptions(opt redis.Options) redis.Options {
	switch m {
	case Early:
		opt.PoolSize = max(opt.PoolSize, minEarlyPool)
		// Any reply before the hold's deadline counts, so only the context limits the wait.
		opt.ReadTimeout = min(opt.ReadTimeout, -1)
	case Waiting:
		opt.PoolSize = max(opt.PoolSize, WaitSlots(opt.PoolSize)*requestsPerSlot+WaitTurns*requestsPerTurn)
	}
	return opt
}

// pools has the connections to one node for the modes that do not share those of other commands.
type pools map[Mode]*redis.Client

func newPools(opt redis.Options, dial func(context.Context) (net.Conn, error)) pools {
	p := pools{}
	for _, mode := range []Mode{Urgent, Early, Waiting} {
		p[mode] = newPool(mode.PoolOptions(opt), dial)
	}
	return p
}

// choose returns the way to send a command with this context, which is shared unless its mode has a pool.
func (p pools) choose(ctx context.Context, shared redis.ProcessHook) redis.ProcessHook {
	if pool := p[modeOf(ctx)]; pool != nil {
		return pool.Process
	}
	return shared
}

// chooseForPipeline is choose for several commands.
func (p pools) chooseForPipeline(ctx context.Context, shared redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	pool := p[modeOf(ctx)]
	if pool == nil {
		return shared
	}
	return func(ctx context.Context, cmds []redis.Cmder) error { return processTogether(ctx, pool, cmds) }
}

func (p pools) close() {
	for _, pool := range p {
		pool.Close()
	}
}

// processTogether sends commands as a pipeline.
func processTogether(ctx context.Context, db *redis.Client, cmds []redis.Cmder) error {
	_, err := db.Pipelined(ctx, func(pipe redis.Pipeliner) error { return pipe.BatchProcess(ctx, cmds...) })
	return err
}
