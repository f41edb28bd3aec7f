package shards

import (
	"encoding"
	"encoding/json"
	"fmt"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/varint"
	"coordd/store"
)

// portable is an emitted value that reaches nodes without a replica.
type portable interface {
	EffectName() string // its key in Decoders
	encoding.BinaryAppender
}

// addressed is a portable value that only one node needs, or every node if the ID is "".
type addressed interface{ EffectNode() string }

// Decoders are the inverses of the emitted values' AppendBinary methods, by EffectName.
type Decoders map[string]func([]byte) (any, error)

// Names of the items that this package encodes itself.
const (
	messageItem = "m"
	eventItem   = "e"
	slotsItem   = "s"
	expiredItem = "x" // stands in for Touched if that is not sent
)

// appendEmitted encodes each value as an item: addressee, name and body.
func appendEmitted(b []byte, emitted []any, expired []store.Touch) []byte {
	if len(expired) > 0 {
		b = appendFields(appendFields(b, "", expiredItem), appendTouched(nil, expired))
	}
	var body []byte
	for _, value := range emitted {
		var node, name string
		if name, body = encodeValue(body[:0], value); name == "" {
			continue
		}
		if a, ok := value.(addressed); ok {
			node = a.EffectNode()
		}
		b = appendFields(appendFields(b, node, name), body)
	}
	return b
}

// encodeValue returns no name for a value that stays on its node.
func encodeValue(b []byte, value any) (name string, body []byte) {
	switch v := value.(type) {
	case core.Message:
		return messageItem, appendFields(varint.AppendUints(b, bit(v.Shard)), v.Channel, v.Author, v.Payload)
	case core.Event:
		return eventItem, appendFields(varint.AppendUints(b, uint64(v.Class), uint64(v.DB)), v.Name, v.Key, v.Author)
	case commands.SlotsChanged:
		body, _ = json.Marshal(v) // numbers and slot sets always encode
		return slotsItem, body
	case portable:
		body, err := v.AppendBinary(b)
		if err != nil {
			panic(fmt.Sprintf("shards: cannot encode effect %s: %v", v.EffectName(), err))
		}
		return v.EffectName(), body
	}
	return "", b
}

// nextItemFor skips the items for other nodes. name is nil at the end.
func nextItemFor(r *varint.Reader, node string) (name, body []byte) {
	for r.More() {
		if to, name, body := r.Bytes(), r.Bytes(), r.Bytes(); len(to) == 0 || string(to) == node {
			return name, body
		}
	}
	return nil, nil
}

func concerns(items []byte, node string) bool {
	name, _ := nextItemFor(&varint.Reader{Rest: items}, node)
	return name != nil
}

// appendItemsFor copies a node's items without their addressee.
func appendItemsFor(b, items []byte, node string) []byte {
	in := varint.Reader{Rest: items}
	for name, body := nextItemFor(&in, node); name != nil; name, body = nextItemFor(&in, node) {
		b = appendFields(b, name, body)
	}
	return b
}

func (d Decoders) decodeItems(e *commands.Effects, items []byte) (err error) {
	in := varint.Reader{Rest: items}
	for in.More() {
		name, body := in.Text(), in.Bytes()
		if name != expiredItem {
			var value any
			value, err = d.decodeValue(name, body)
			e.Emitted = append(e.Emitted, value)
		} else if e.Touched == nil {
			e.Touched, err = decodeTouched(body)
		}
		if err != nil {
			return fmt.Errorf("effect %q of entry %d: %w", name, e.Index, err)
		}
	}
	return in.Err
}

func (d Decoders) decodeValue(name string, body []byte) (value any, err error) {
	in := varint.Reader{Rest: body}
	switch name {
	case messageItem:
		value = core.Message{Shard: in.Uint() != 0, Channel: in.Text(), Author: in.Text(), Payload: in.Text()}
	case eventItem:
		value = core.Event{Class: core.EventClass(in.Uint()), DB: int(in.Uint()), Name: in.Text(), Key: in.Text(), Author: in.Text()}
	case slotsItem:
		var changed commands.SlotsChanged
		in.Err = json.Unmarshal(body, &changed)
		value = changed
	default:
		if decode := d[name]; decode != nil {
			return decode(body)
		}
		in.Fail()
	}
	return value, in.Err
}

func appendTouched(b []byte, touched []store.Touch) []byte {
	for i := range touched {
		t := &touched[i]
		b = varint.AppendUints(b, uint64(t.DB)<<2|bit(t.All)<<1|bit(t.Expired), uint64(t.ExpiredMembers))
		b = appendFields(b, t.Key, t.Author)
	}
	return b
}

func decodeTouched(b []byte) (touched []store.Touch, err error) {
	in := varint.Reader{Rest: b}
	for in.More() {
		head := in.Uint()
		if head>>2 >= commands.Databases {
			return nil, varint.ErrMalformed
		}
		touched = append(touched, store.Touch{
			DB: int(head >> 2), All: head&2 != 0, Expired: head&1 != 0,
			ExpiredMembers: int32(in.Uint()), Key: in.Text(), Author: in.Text(),
		})
	}
	return touched, in.Err
}

// touchEverything stands in for touched keys that are no longer known.
func touchEverything() []store.Touch {
	touched := make([]store.Touch, commands.Databases)
	for db := range touched {
		touched[db] = store.Touch{DB: db, All: true}
	}
	return touched
}

func appendFields[T string | []byte](b []byte, fields ...T) []byte {
	for _, f := range fields {
		b = varint.AppendBytes(b, f)
	}
	return b
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}
