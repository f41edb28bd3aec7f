package move

import (
	"encoding/json"

	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/internal/slots"
	"coordd/resp"
)

// The steps of a move. Their names are in logs.
const (
	StepInit     = "init"
	stepReset    = "reset"
	StepBeginIn  = "begin-in"
	StepBeginOut = "begin-out"
	StepPart     = "part" // of a payload that is too large for one command; the last part has its own step
	StepLoad     = "load"
	StepRelease  = "release"
	StepActivate = "activate"
	StepAbortIn  = "abort-in"
	StepAbortOut = "abort-out"
	StepPurge    = "purge"
)

// Position places a command in the sequence that the destination receives.
type Position struct{ ID, Attempt, Seq uint64 }

// Request holds the arguments of a step. It is logged as JSON.
type Request struct {
	Position
	Slots    slots.Set `json:",omitzero"`
	From, To int       `json:",omitzero"`
	Release  uint64    `json:",omitzero"`
}

// Encode returns the log command of a step. ErrorOf reads its reply.
func (r *Request) Encode(step, payload string) []byte {
	return core.EncodeCommand(nil, 0, []string{logcmd.Move, step, marshal(r), payload})
}

func decodeRequest(args []string) (r Request, step, payload string, err error) {
	err = json.Unmarshal([]byte(args[2]), &r)
	return r, args[1], args[3], err
}

// ParseState reads a successful reply to logcmd.MoveState.
func ParseState(reply resp.Reply) (s State, err error) {
	err = json.Unmarshal([]byte(reply.Str), &s)
	return s, err
}
