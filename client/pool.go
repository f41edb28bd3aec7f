package client

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// Pool is a set of live members, usually server addresses. Clients pick members from one
// rotation that they all share. It is stored as an ordinary set, or as a sorted set whose
// scores are weights.
type Pool struct {
	db   Doer
	name string
}

// NewPool returns a Pool. It does not contact the server.
func NewPool(db Doer, name string) *Pool { return &Pool{db, name} }

// Pick returns the next member by weighted round robin, or ErrNoMember if there is none. It
// skips the members in except, such as those that the caller could not reach. It advances the
// rotation at most once; see ErrUnknownOutcome.
func (p *Pool) Pick(ctx context.Context, except ...string) (string, error) {
	return picked(doOnce(ctx, p.db, p.args(nil, except)...))
}

// PickFor returns the same member for a subject while that member is in the pool. When a
// member leaves, only its subjects move.
func (p *Pool) PickFor(ctx context.Context, subject string, except ...string) (string, error) {
	return picked(doIdempotent(ctx, p.db, p.args([]any{"HASH", subject}, except)...))
}

func picked(cmd *redis.Cmd) (string, error) {
	member, err := cmd.Text()
	if errors.Is(err, redis.Nil) {
		return "", ErrNoMember
	}
	return member, err
}

// args are those of a PICK.
func (p *Pool) args(how []any, except []string) []any {
	args := append([]any{"PICK", p.name}, how...)
	if len(except) > 0 {
		args = append(args, "EXCLUDE", len(except))
		for _, member := range except {
			args = append(args, member)
		}
	}
	return args
}

// info returns the reply to PICKINFO, by member.
func (p *Pool) info(ctx context.Context) (map[string]any, error) {
	reply, err := doIdempotent(ctx, p.db, "PICKINFO", p.name).Result()
	return fields(reply), err
}

// markDown takes a member out of rotation for d, unless too few would be left. It leaves an
// existing mark alone, which may be an operator's that must not expire.
//
// If the member has received the request, the request may be what is faulty, and half of the
// members stay. Otherwise one does, in case the fault is in this client's network.
func (p *Pool) markDown(ctx context.Context, member string, d time.Duration, received bool) error {
	enough := func(up, all int) bool { return up > 0 && (!received || 2*up >= all) }
	info, err := p.info(ctx)
	if up, all := countRotation(info); err != nil || fields(info[member])["state"] != "up" || !enough(up-1, all) {
		return err
	}
	if err := doIdempotent(ctx, p.db, "PICKMARK", p.name, member, "DOWN", "PX", millis(d)).Err(); err != nil {
		return err
	}
	// Other clients may have marked the rest meanwhile.
	info, err = p.info(ctx)
	if upIn, _ := fields(info[member])["up-in"].(int64); err != nil || upIn <= 0 || enough(countRotation(info)) {
		return err
	}
	return doIdempotent(ctx, p.db, "PICKMARK", p.name, member, "UP").Err()
}

// countRotation returns how many members are up, and how many will be once their marks expire.
func countRotation(info map[string]any) (up, all int) {
	for _, member := range info {
		member := fields(member)
		if upIn, _ := member["up-in"].(int64); member["state"] == "up" {
			up++
			all++
		} else if upIn > 0 {
			all++
		}
	}
	return up, all
}

// Load is a pick made by PickLeast. It counts towards its member's load until Done.
type Load struct {
	Member string
	ticket int64
	pool   *Pool
}

// PickLeast returns the member with the fewest open picks for its weight. The pick stays open
// until Load.Done, or expires after most (0 means 30 s) in case the caller dies. A pick whose
// reply is lost (ErrUnknownOutcome) expires in the same way.
func (p *Pool) PickLeast(ctx context.Context, most time.Duration, except ...string) (*Load, error) {
	how := []any{"LEAST"}
	if most != 0 {
		how = append(how, "PX", millis(most))
	}
	reply, err := doOnce(ctx, p.db, p.args(how, except)...).Slice()
	if errors.Is(err, redis.Nil) {
		return nil, ErrNoMember
	}
	if err != nil {
		return nil, err
	}
	load := &Load{pool: p}
	if err := scan(reply, &load.Member, &load.ticket); err != nil {
		return nil, err
	}
	return load, nil
}

// Done closes the pick. It is not an error if the pick has expired or is already closed.
func (l *Load) Done(ctx context.Context) error {
	return doIdempotent(ctx, l.pool.db, "PICKDONE", l.pool.name, l.ticket).Err()
}
