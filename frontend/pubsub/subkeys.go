package pubsub

import (
	"strconv"
	"strings"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
)

func (p *part) subkeyEvent(e core.SubkeyEvent) {
	e.Name, e.Key, e.Author = strings.Clone(e.Name), strings.Clone(e.Key), strings.Clone(e.Author)
	size, fields := len(e.Name)+len(e.Key), make([]string, len(e.Fields))
	for i, field := range e.Fields {
		fields[i], size = strings.Clone(field), size+len(field)+itemBytes
	}
	e.Fields = fields
	p.queue.add(e, size)
}

// deliverSubkeys publishes a subkey notification to this node's subscribers.
func (p *part) deliverSubkeys(e core.SubkeyEvent) {
	events, db := core.EventClass(p.hub.events.Load()), "@"+strconv.Itoa(e.DB)+"__:"
	fields := withLengths(e.Fields...)
	if events&core.SubkeysByKey != 0 {
		p.deliverOne(pubsubstate.SubkeyPrefix+"space"+db+e.Key, e.Name+"|"+fields, e.Author)
	}
	if events&core.SubkeysByName != 0 {
		p.deliverOne(pubsubstate.SubkeyPrefix+"event"+db+e.Name, withLengths(e.Key)+"|"+fields, e.Author)
	}
	if events&core.SubkeysByItem != 0 && !strings.Contains(e.Key, "\n") { // the channel would be ambiguous
		for _, field := range e.Fields {
			p.deliverOne(pubsubstate.SubkeyPrefix+"spaceitem"+db+e.Key+"\n"+field, e.Name, e.Author)
		}
	}
	if events&core.SubkeysByNameAndKey != 0 {
		p.deliverOne(pubsubstate.SubkeyPrefix+"spaceevent"+db+e.Name+"|"+e.Key, fields, e.Author)
	}
}

// withLengths writes names as "1:a,2:bc".
func withLengths(names ...string) string {
	var b []byte
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(strconv.AppendInt(b, int64(len(name)), 10), ':'), name...)
	}
	return string(b)
}
