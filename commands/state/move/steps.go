package move

import (
	"errors"
	"io"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/store"
)

// Commands returns the internal commands of this package. table returns the table that they
// become part of.
func Commands(table func() *commands.Table) core.Group {
	return core.Group{Name: "move", Specs: []core.Spec{
		{
			Name: logcmd.Move, Arity: 4, Flags: core.Write | core.Internal, SinceFeature: features.V2, Since: "coordd", Summary: "Applies a step of a slot move.",
			Data: func(tx *store.Tx, args []string) resp.Reply { return applyStep(tx, table().SlotStates(), args) },
		},
		{
			Name: logcmd.MoveState, Arity: 1, Flags: core.Read | core.Internal, SinceFeature: features.V2, Since: "coordd", Summary: "Returns a group's slots and moves.",
			Data: func(tx *store.Tx, _ []string) resp.Reply { return resp.Bulk(marshal(stateOf(tx))) },
		},
		{Name: logcmd.MoveCount, Arity: 1, Flags: core.Read | core.Internal, SinceFeature: features.V2, Since: "coordd", Summary: "Counts the keys of all databases.", Data: countKeys},
	}}
}

func countKeys(tx *store.Tx, _ []string) resp.Reply {
	n := 0
	for db := range store.Databases {
		n += tx.On(db).Len()
	}
	return resp.Int(int64(n))
}

// step is a command that is being applied.
type step struct {
	Request
	tx    *store.Tx
	hooks []core.SlotState
}

func applyStep(tx *store.Tx, hooks []core.SlotState, args []string) resp.Reply {
	request, name, payload, err := decodeRequest(args)
	if err != nil {
		return replyTo(err)
	}
	s := step{Request: request, tx: tx, hooks: hooks}
	return replyTo(s.run(name, payload))
}

func (s *step) run(name, payload string) error {
	switch name {
	case StepInit:
		s.restrict()
		return nil
	case stepReset:
		return s.reset()
	case StepBeginIn:
		return s.beginIn()
	case StepBeginOut:
		return s.beginOut()
	case StepPart, StepLoad, StepActivate:
		return s.receive(name, payload)
	case StepRelease:
		return s.release()
	case StepAbortIn:
		return s.abort(inKey)
	case StepAbortOut:
		return s.abort(outKey)
	case StepPurge:
		return s.purge()
	}
	return errors.New("unknown step of a move")
}

func (s *step) restrict() {
	if _, restricted := s.tx.Slots().Served(); !restricted {
		s.tx.Mover().Restrict(s.Slots)
	}
}

// mayBegin checks a new attempt against the group's latest move in the same direction.
func (s *step) mayBegin(state *State, last *Record) error {
	switch {
	case !state.Restricted:
		return ErrUnrestricted
	case s.ID > last.ID && last.running():
		return ErrBusy
	case s.ID > last.ID:
		return nil
	case s.ID == last.ID && last.Phase == Aborted:
		return ErrAborted
	}
	isNextAttempt := s.ID == last.ID && s.Attempt > last.Attempt && last.running() && s.Slots == last.Slots
	if !isNextAttempt {
		return ErrStale
	}
	return nil
}

func (s *step) beginIn() error {
	state := stateOf(s.tx)
	switch err := s.mayBegin(&state, &state.In); {
	case err != nil:
		return err
	case s.Slots.Intersect(state.Served).Len() > 0:
		return ErrOwner
	case state.Out.Phase == Released && s.Slots.Intersect(state.Out.Slots).Len() > 0:
		return ErrBusy
	}
	s.tx.Mover().Stage(s.Slots)
	put(s.tx, inKey, Record{ID: s.ID, Attempt: s.Attempt, Slots: s.Slots, Phase: Copying})
	put(s.tx, loadKey, Position{ID: s.ID, Attempt: s.Attempt})
	remove(s.tx, partsKey)
	return nil
}

func (s *step) beginOut() error {
	state := stateOf(s.tx)
	out := state.Out
	if err := s.mayBegin(&state, &out); err != nil {
		return err
	}
	if out.ID != s.ID {
		if s.Slots.Minus(state.Served).Len() > 0 {
			return ErrOwner
		}
		out = Record{ID: s.ID, Slots: s.Slots, Phase: Copying}
	}
	out.Attempt = s.Attempt
	put(s.tx, outKey, out)
	return nil
}

// receive applies the commands of the current attempt strictly in sequence.
func (s *step) receive(name, payload string) error {
	next := get[Position](s.tx, loadKey)
	switch {
	case next.ID == 0 || s.ID != next.ID || s.Attempt != next.Attempt:
		if in := get[Record](s.tx, inKey); in.ID == s.ID && in.Phase == Aborted {
			return ErrAborted
		}
		return ErrStale
	case s.Seq < next.Seq:
		return nil
	case s.Seq > next.Seq:
		return ErrOrder
	}
	next.Seq++
	put(s.tx, loadKey, next)
	var err error
	switch name {
	case StepPart:
		parts, _ := s.tx.On(store.System).MakeList(partsKey)
		parts.PushBack(payload)
	case StepLoad:
		err = s.tx.Mover().Load(s.assemble(payload))
	case StepActivate:
		err = s.activate(s.assemble(payload))
	}
	if err != nil {
		s.discard()
	}
	return err
}

// assemble consumes the parts that precede the end of a payload.
func (s *step) assemble(end string) io.Reader {
	parts, _ := s.tx.On(store.System).List(partsKey)
	if parts == nil {
		return strings.NewReader(end)
	}
	var readers []io.Reader
	for i := range parts.Len() {
		readers = append(readers, strings.NewReader(parts.At(i)))
	}
	remove(s.tx, partsKey)
	return io.MultiReader(append(readers, strings.NewReader(end))...)
}

// discard ends the incoming attempt.
func (s *step) discard() {
	s.tx.Mover().Discard()
	remove(s.tx, loadKey, partsKey)
}

func (s *step) release() error {
	out := get[Record](s.tx, outKey)
	switch {
	case out.ID == s.ID && out.Phase == Aborted:
		return ErrAborted
	case out.ID != s.ID || out.Attempt != s.Attempt:
		return ErrStale
	case out.Phase != Copying:
		return nil
	case s.tx.Holds().Any():
		return ErrHeld
	}
	out.Phase = Released
	out.Release = s.tx.Index()
	put(s.tx, outKey, out)
	s.tx.Emit(commands.SlotsChanged{Lost: out.Slots, From: s.From, To: s.To, Release: out.Release})
	for _, hook := range s.hooks {
		if hook.Release != nil {
			hook.Release(s.tx, &out.Slots)
			s.tx.Done()
		}
	}
	for _, hook := range s.hooks {
		if hook.Detach != nil {
			hook.Detach(s.tx, &out.Slots)
		}
	}
	s.tx.Mover().Release(out.Slots)
	return nil
}

func (s *step) activate(payload io.Reader) error {
	hidden, err := readHidden(payload)
	if err != nil {
		return err
	}
	in := get[Record](s.tx, inKey)
	in.Phase = Done
	in.Release = s.Release
	put(s.tx, inKey, in)
	remove(s.tx, loadKey)
	s.tx.Mover().Activate()
	s.tx.Emit(commands.SlotsChanged{Gained: in.Slots, From: s.From, To: s.To, Release: s.Release})
	hidden.importInto(s.tx, s.hooks, &in.Slots)
	return nil
}

// abort also records a move that has not begun, so that it never does.
func (s *step) abort(key string) error {
	switch last := get[Record](s.tx, key); {
	case s.ID < last.ID:
		return ErrStale
	case s.ID > last.ID && last.running():
		return ErrBusy
	case s.ID == last.ID && (last.Phase == Released || last.Phase == Done):
		return ErrReleased
	}
	put(s.tx, key, Record{ID: s.ID, Slots: s.Slots, Phase: Aborted})
	if key == inKey {
		s.discard()
	}
	return nil
}

func (s *step) purge() error {
	out := get[Record](s.tx, outKey)
	switch {
	case s.ID < out.ID || s.ID == out.ID && out.Phase == Done:
		return nil
	case s.ID > out.ID || out.Phase != Released:
		return ErrOrder
	}
	progress := get[purgeProgress](s.tx, purgeKey)
	if s.purgeHidden(&progress, &out.Slots) {
		progress.Cursor = s.tx.Mover().Purge(progress.Cursor)
	}
	if progress.Cursor != 0 {
		put(s.tx, purgeKey, progress)
		return ErrMore
	}
	out.Phase = Done
	put(s.tx, outKey, out)
	remove(s.tx, purgeKey)
	return nil
}

// purgeHidden continues with the hooks until one has more to do, and reports whether none has.
func (s *step) purgeHidden(progress *purgeProgress, set *slots.Set) bool {
	for _, hook := range s.hooks {
		if hook.Purge == nil || slices.Contains(progress.Finished, hook.Name) {
			continue
		}
		progress.Cursor = hook.Purge(s.tx, set, progress.Cursor)
		s.tx.Done()
		if progress.Cursor != 0 {
			return false
		}
		progress.Finished = append(progress.Finished, hook.Name)
	}
	return true
}
