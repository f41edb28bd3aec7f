package pubsub

import (
	"bytes"
	"errors"
	"strconv"

	"coordd/commands"
	"coordd/internal/slots"
)

// These effects reach the node that they concern even if it holds no replica of the group.
// Each is encoded like a command whose first arguments are that node and its start.

var errBadEffect = errors.New("pubsub: malformed effect")

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		commands.SubkeyEvent{}.EffectName(): commands.DecodeSubkeyEvent,
		commands.Ordered{}.EffectName():     commands.DecodeOrdered,
		registered{}.EffectName():           decoder(decodeRegistered),
		entering{}.EffectName():             decoder(decodeEntering),
		forgotten{}.EffectName(): decoder(func(r registered, _ []string) (any, error) {
			return forgotten{r.node, r.start}, nil
		}),
	}
}

func appendEffect(b []byte, node string, start uint64, fields ...string) ([]byte, error) {
	return commands.EncodeCommand(b, 0, append([]string{node, strconv.FormatUint(start, 10)}, fields...)), nil
}

func decoder(rest func(origin registered, fields []string) (any, error)) func([]byte) (any, error) {
	return func(b []byte) (any, error) {
		_, fields, err := commands.DecodeCommand(bytes.Clone(b)) // the effect is queued
		if err != nil || len(fields) < 2 {
			return nil, errBadEffect
		}
		start, err := strconv.ParseUint(fields[1], 10, 64)
		if err != nil {
			return nil, errBadEffect
		}
		return rest(registered{node: fields[0], start: start}, fields[2:])
	}
}

func (registered) EffectName() string   { return "pubsub.registered" }
func (r registered) EffectNode() string { return r.node }

func (r registered) AppendBinary(b []byte) ([]byte, error) {
	fields := []string{strconv.FormatUint(r.batch, 10), strconv.FormatBool(r.asked)}
	if r.slots != nil {
		fields = append(fields, r.slots.String())
	}
	return appendEffect(b, r.node, r.start, fields...)
}

func decodeRegistered(r registered, fields []string) (_ any, err error) {
	if len(fields) < 2 {
		return nil, errBadEffect
	}
	r.asked = fields[1] == "true"
	if r.batch, err = strconv.ParseUint(fields[0], 10, 64); err == nil && len(fields) > 2 {
		r.slots = new(slots.Set)
		*r.slots, err = slots.Parse(fields[2])
	}
	if err != nil {
		return nil, errBadEffect
	}
	return r, nil
}

func (entering) EffectName() string { return "pubsub.entering" }

func (e entering) AppendBinary(b []byte) ([]byte, error) {
	fields := []string{e.author}
	for _, name := range e.topics {
		fields = append(fields, name.String())
	}
	return appendEffect(b, e.node, e.start, fields...)
}

func decodeEntering(origin registered, fields []string) (any, error) {
	if len(fields) == 0 {
		return nil, errBadEffect
	}
	e := entering{registered: origin, author: fields[0]}
	for _, topic := range fields[1:] {
		name, ok := parseTopic(topic)
		if !ok {
			return nil, errBadEffect
		}
		e.topics = append(e.topics, name)
	}
	return e, nil
}

func (forgotten) EffectName() string   { return "pubsub.forgotten" }
func (f forgotten) EffectNode() string { return f.node }

func (f forgotten) AppendBinary(b []byte) ([]byte, error) { return appendEffect(b, f.node, f.start) }
