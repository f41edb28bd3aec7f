package pubsub

import (
	"bytes"
	"errors"
	"strconv"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/slots"
)

// These effects reach the node that they concern even if it has no replica of the group.
// Each is encoded like a command whose first arguments are that node and its start.

var errBadEffect = errors.New("pubsub: malformed effect")

// EffectDecoders returns the decoders of the effects that subscribers need, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	return map[string]func([]byte) (any, error){
		Registered{}.EffectName(): decoder(decodeRegistered),
		Subscribed{}.EffectName(): decoder(decodeSubscribed),
		Forgotten{}.EffectName():  decoder(decodeForgotten),

		commands.Ordered{}.EffectName(): commands.DecodeOrdered,
		core.SubkeyEvent{}.EffectName(): core.DecodeSubkeyEvent,
	}
}

func appendEffect(b []byte, node string, start uint64, fields ...string) ([]byte, error) {
	return core.EncodeCommand(b, 0, append([]string{node, strconv.FormatUint(start, 10)}, fields...)), nil
}

func decoder(decode func(node string, start uint64, fields []string) (any, error)) func([]byte) (any, error) {
	return func(b []byte) (any, error) {
		_, fields, err := core.DecodeCommand(bytes.Clone(b)) // the effect is queued
		if err != nil || len(fields) < 2 {
			return nil, errBadEffect
		}
		start, err := strconv.ParseUint(fields[1], 10, 64)
		if err != nil {
			return nil, errBadEffect
		}
		return decode(fields[0], start, fields[2:])
	}
}

// Registered is the effect of a Registration.
type Registered struct {
	Node         string
	Start, Batch uint64
	AskedSlots   bool
	Slots        *slots.Set // the answer; nil for an unrestricted group
}

// EffectName identifies the decoder.
func (Registered) EffectName() string { return "pubsub.registered" }

// EffectNode returns the node that needs the effect.
func (r Registered) EffectNode() string { return r.Node }

// AppendBinary implements encoding.BinaryAppender.
func (r Registered) AppendBinary(b []byte) ([]byte, error) {
	fields := []string{strconv.FormatUint(r.Batch, 10), strconv.FormatBool(r.AskedSlots)}
	if r.Slots != nil {
		fields = append(fields, r.Slots.String())
	}
	return appendEffect(b, r.Node, r.Start, fields...)
}

func decodeRegistered(node string, start uint64, fields []string) (any, error) {
	if len(fields) < 2 {
		return nil, errBadEffect
	}
	batch, err := strconv.ParseUint(fields[0], 10, 64)
	if err != nil {
		return nil, errBadEffect
	}
	r := Registered{Node: node, Start: start, Batch: batch, AskedSlots: fields[1] == "true"}
	if len(fields) > 2 {
		served, err := slots.Parse(fields[2])
		if err != nil {
			return nil, errBadEffect
		}
		r.Slots = &served
	}
	return r, nil
}

// Subscribed is the effect of a Subscription.
type Subscribed struct {
	Node   string
	Start  uint64
	Author string
	Topics []Topic // those whose messages can come from this group
}

// EffectName identifies the decoder.
func (Subscribed) EffectName() string { return "pubsub.entering" }

// EffectNode returns the node that needs the effect.
func (s Subscribed) EffectNode() string { return s.Node }

// AppendBinary implements encoding.BinaryAppender.
func (s Subscribed) AppendBinary(b []byte) ([]byte, error) {
	fields := []string{s.Author}
	for _, t := range s.Topics {
		fields = append(fields, t.String())
	}
	return appendEffect(b, s.Node, s.Start, fields...)
}

func decodeSubscribed(node string, start uint64, fields []string) (any, error) {
	if len(fields) == 0 {
		return nil, errBadEffect
	}
	s := Subscribed{Node: node, Start: start, Author: fields[0]}
	for _, field := range fields[1:] {
		t, ok := parseTopic(field)
		if !ok {
			return nil, errBadEffect
		}
		s.Topics = append(s.Topics, t)
	}
	return s, nil
}

// Forgotten is the effect of a Forget.
type Forgotten struct {
	Node  string
	Start uint64 // whose counts were dropped
}

// EffectName identifies the decoder.
func (Forgotten) EffectName() string { return "pubsub.forgotten" }

// EffectNode returns the node that needs the effect.
func (f Forgotten) EffectNode() string { return f.Node }

// AppendBinary implements encoding.BinaryAppender.
func (f Forgotten) AppendBinary(b []byte) ([]byte, error) { return appendEffect(b, f.Node, f.Start) }

func decodeForgotten(node string, start uint64, _ []string) (any, error) {
	return Forgotten{node, start}, nil
}
