package move

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/store"
)

const (
	stepInit     = "init"
	stepReset    = "reset"
	stepBeginIn  = "begin-in"
	stepBeginOut = "begin-out"
	stepPart     = "part"
	stepLoad     = "load"
	stepRelease  = "release"
	stepActivate = "activate"
	stepAbortIn  = "abort-in"
	stepAbortOut = "abort-out"
	stepPurge    = "purge"
)

// request holds the arguments of a step, as JSON.
type request struct {
	position
	Slots    slots.Set `json:",omitzero"`
	From, To int       `json:",omitzero"`
	Release  uint64    `json:",omitzero"`
}

func (r *request) command(step, payload string) []byte {
	return commands.EncodeCommand(nil, 0, []string{logcmd.Move, step, marshal(r), payload})
}

// Commands returns the internal commands of this package. table returns the table that they
// become part of.
func Commands(table func() *commands.Table) commands.Group {
	const internal = commands.Internal | commands.SinceV2
	return commands.Group{Name: "move", Specs: []commands.Spec{
		{
			Name: logcmd.Move, Arity: 4, Flags: commands.Write | internal, Since: "coordd", Summary: "Applies a step of a slot move.",
			Data: func(tx *store.Tx, args []string) resp.Reply { return applyStep(tx, table().SlotStates(), args) },
		},
		{
			Name: logcmd.MoveState, Arity: 1, Flags: commands.Read | internal, Since: "coordd", Summary: "Returns a group's slots and moves.",
			Data: func(tx *store.Tx, _ []string) resp.Reply { return resp.Bulk(marshal(stateOf(tx))) },
		},
		{Name: logcmd.MoveCount, Arity: 1, Flags: commands.Read | internal, Since: "coordd", Summary: "Counts the keys of all databases.", Data: countKeys},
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
	request
	tx    *store.Tx
	hooks []commands.SlotState
}

// errMore is the reply to a purge step that was not the last.
var errMore = errors.New("there is more to purge")

func applyStep(tx *store.Tx, hooks []commands.SlotState, args []string) resp.Reply {
	s := step{tx: tx, hooks: hooks}
	err := json.Unmarshal([]byte(args[2]), &s.request)
	if err == nil {
		err = s.run(args[1], args[3])
	}
	if err != nil {
		return resp.Error("ERR " + err.Error())
	}
	return resp.OK
}

func (s *step) run(name, payload string) error {
	switch name {
	case stepInit:
		s.restrict()
		return nil
	case stepReset:
		return s.reset()
	case stepBeginIn:
		return s.beginIn()
	case stepBeginOut:
		return s.beginOut()
	case stepPart, stepLoad, stepActivate:
		return s.receive(name, payload)
	case stepRelease:
		return s.release()
	case stepAbortIn:
		return s.abort(inKey)
	case stepAbortOut:
		return s.abort(outKey)
	case stepPurge:
		return s.purge()
	}
	return errors.New("unknown step of a move")
}

func (s *step) restrict() {
	if _, restricted := s.tx.Slots(); !restricted {
		s.tx.Mover().Restrict(s.Slots)
	}
}

// mayBegin checks a new attempt against the group's latest move in the same direction.
func (s *step) mayBegin(state *State, last *Record) error {
	switch {
	case !state.Restricted:
		return errUnrestricted
	case s.ID > last.ID && last.running():
		return errBusy
	case s.ID > last.ID:
		return nil
	case s.ID == last.ID && last.Phase == Aborted:
		return ErrAborted
	case s.ID < last.ID || s.Attempt <= last.Attempt || !last.running() || s.Slots != last.Slots:
		return errStale
	}
	return nil
}

func (s *step) beginIn() error {
	state := stateOf(s.tx)
	switch err := s.mayBegin(&state, &state.In); {
	case err != nil:
		return err
	case s.Slots.Intersect(state.Served).Len() > 0:
		return errOwner
	case state.Out.Phase == Released && s.Slots.Intersect(state.Out.Slots).Len() > 0:
		return errBusy
	}
	s.tx.Mover().Stage(s.Slots)
	put(s.tx, inKey, Record{ID: s.ID, Attempt: s.Attempt, Slots: s.Slots, Phase: Copying})
	put(s.tx, loadKey, position{ID: s.ID, Attempt: s.Attempt})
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
			return errOwner
		}
		out = Record{ID: s.ID, Slots: s.Slots, Phase: Copying}
	}
	out.Attempt = s.Attempt
	put(s.tx, outKey, out)
	return nil
}

// receive applies the commands of the current attempt strictly in sequence.
func (s *step) receive(name, payload string) error {
	next := get[position](s.tx, loadKey)
	switch {
	case next.ID == 0 || s.ID != next.ID || s.Attempt != next.Attempt:
		if in := get[Record](s.tx, inKey); in.ID == s.ID && in.Phase == Aborted {
			return ErrAborted
		}
		return errStale
	case s.Seq < next.Seq:
		return nil
	case s.Seq > next.Seq:
		return errOrder
	}
	next.Seq++
	put(s.tx, loadKey, next)
	var err error
	switch name {
	case stepPart:
		parts, _ := s.tx.On(store.System).MakeList(partsKey)
		parts.PushBack(payload)
	case stepLoad:
		err = s.tx.Mover().Load(s.assemble(payload))
	case stepActivate:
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
		return errStale
	case out.Phase != Copying:
		return nil
	case s.tx.AnyHeld():
		return errHeld
	}
	out.Phase, out.Release = Released, s.tx.Index()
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
	in.Phase, in.Release = Done, s.Release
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
		return errStale
	case s.ID > last.ID && last.running():
		return errBusy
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
		return errOrder
	}
	progress := get[purgeProgress](s.tx, purgeKey)
	if s.purgeHidden(&progress, &out.Slots) {
		progress.Cursor = s.tx.Mover().Purge(progress.Cursor)
	}
	if progress.Cursor != 0 {
		put(s.tx, purgeKey, progress)
		return errMore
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
		if s.tx.Done(); progress.Cursor != 0 {
			return false
		}
		progress.Finished = append(progress.Finished, hook.Name)
	}
	return true
}
