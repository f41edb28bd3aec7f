package client

import (
	"context"
	"errors"
	"log"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
)

// Pool is a set of live members, usually server addresses. Clients pick members from one
// rotation that they all share. It is stored as an ordinary set, or as a sorted set whose
// scores are weights.
type Pool struct {
	db   Doer
	name string
	// onOutage is set if picks continue without the cluster.
	onOutage *func(error) // a pointer keeps Pool comparable
}

// The states of a member that the client tells apart.
const (
	stateUp      = "up"
	stateDown    = "down"
	stateDrained = "drained"
)

// NewPool returns a Pool. It does not contact the server.
func NewPool(db Doer, name string) *Pool { return &Pool{db: db, name: name} }

// WithFallback returns a Pool whose picks outlive the cluster. When one is not answered within a second, it and
// the later ones choose at once among the members last seen, by weight and without the drained ones, until the
// cluster answers again. Loads are not counted meanwhile, and PickFor keeps each subject at its member.
//
// From the first pick on, the members are read twice a second with PICKINFO, and less often if the pool is
// large or unused. onOutage is called when the fallback begins, and with ErrFallbackEnded when it ends; nil
// means the standard logger.
func (p *Pool) WithFallback(onOutage func(error)) *Pool {
	if onOutage == nil {
		onOutage = func(err error) { log.Print(err) }
	}
	return &Pool{db: p.db, name: p.name, onOutage: &onOutage}
}

// Pick returns the next member by weighted round robin, or ErrNoMember if there is none. It
// skips the members in except, such as those that the caller could not reach. It advances the
// rotation at most once; see ErrUnknownOutcome.
func (p *Pool) Pick(ctx context.Context, except ...string) (string, error) {
	return memberOf(p.pick(ctx, pickRequest{except: except}))
}

// PickFor returns the same member for a subject while that member is in the pool. When a
// member leaves, only its subjects move.
func (p *Pool) PickFor(ctx context.Context, subject string, except ...string) (string, error) {
	return memberOf(p.pick(ctx, pickRequest{subject: &subject, except: except}))
}

func memberOf(load *Load, err error) (string, error) {
	if err != nil {
		return "", err
	}
	return load.Member, nil
}

// pickRequest is one pick. The zero value means round robin.
type pickRequest struct {
	subject   *string
	least     bool
	ticketTTL time.Duration
	except    []string
}

func (p *Pool) pick(ctx context.Context, r pickRequest) (*Load, error) {
	if p.onOutage != nil {
		return fallbackOf(p).pick(ctx, p, r, p.ask)
	}
	return p.ask(ctx, r)
}

// ask sends a PICK. Only that of a least-loaded member gets a ticket.
func (p *Pool) ask(ctx context.Context, r pickRequest) (*Load, error) {
	var err error
	load, send := &Load{pool: p}, sender(doOnce).routed(routeTo(p.name))
	switch {
	case r.subject != nil:
		load.Member, err = doIdempotent(ctx, p.db, p.args([]any{"HASH", *r.subject}, r.except)...).Text()
	case r.least:
		how := []any{"LEAST"}
		if r.ticketTTL != 0 {
			how = append(how, "PX", millis(r.ticketTTL))
		}
		var reply []any
		if reply, err = send(ctx, p.db, p.args(how, r.except)...).Slice(); err == nil {
			err = scan(reply, &load.Member, &load.ticket)
		}
	default:
		load.Member, err = send(ctx, p.db, p.args(nil, r.except)...).Text()
	}
	switch {
	case errors.Is(err, redis.Nil):
		return nil, ErrNoMember
	case err != nil:
		return nil, err
	}
	return load, nil
}

// askRepeatedly is ask for at most poolTimeout, and returns as soon as ctx ends. A pick whose reply was
// lost is repeated: it costs only a turn, or a ticket that expires.
func (p *Pool) askRepeatedly(ctx context.Context, r pickRequest) (*Load, error) {
	return await(ctx, func() (load *Load, err error) {
		retrying, cancel := context.WithTimeout(ctx, poolTimeout)
		defer cancel()
		err = repeat(retrying, func() (err error) {
			load, err = p.ask(retrying, r)
			return err
		})
		return load, err
	}, (*Load).discard)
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
func (p *Pool) markDown(ctx context.Context, member string, d time.Duration, received bool, reason string) error {
	enough := func(up, all int) bool { return up > 0 && (!received || 2*up >= all) }
	info, err := p.info(ctx)
	if up, all := countRotation(info); err != nil || fields(info[member])["state"] != stateUp || !enough(up-1, all) {
		return err
	}
	if err := doIdempotent(ctx, p.db, "PICKMARK", p.name, member, "DOWN", "PX", millis(d), "REASON", reason).Err(); err != nil {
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
		if upIn, _ := member["up-in"].(int64); member["state"] == stateUp {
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
	ticket int64 // 0: it has none
	pool   *Pool
}

// PickLeast returns the member with the fewest open picks for its weight. The pick stays open
// until Load.Done, or expires after most (0 means 30 s) in case the caller dies. A pick whose
// reply is lost (ErrUnknownOutcome) expires in the same way.
func (p *Pool) PickLeast(ctx context.Context, most time.Duration, except ...string) (*Load, error) {
	if err := checkDuration("the time limit of PickLeast", most); err != nil {
		return nil, err
	}
	return p.pick(ctx, pickRequest{least: true, ticketTTL: most, except: except})
}

// Done closes the pick. It is not an error if the pick has expired or is already closed.
func (l *Load) Done(ctx context.Context) error {
	if l.ticket == 0 {
		return nil
	}
	send := sender(doIdempotent).routed(&failover.Route{Key: l.pool.name, Harmless: true})
	return send(ctx, l.pool.db, "PICKDONE", l.pool.name, l.ticket).Err()
}

// discard closes a pick that nobody has received. If that fails, it expires.
func (l *Load) discard() {
	ctx, cancel := context.WithTimeout(context.Background(), poolTimeout)
	defer cancel()
	_ = l.Done(ctx)
}
