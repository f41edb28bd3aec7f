package pubsub

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// SUBSCRIBE is carried out by the node, a transaction by the log. So that a PUBLISH
// behind a SUBSCRIBE in one transaction counts the client and reaches it, the
// transaction has a word in the place of SUBSCRIBE that lets the client in. That only
// goes ahead of the ordinary way, which follows when the reply is made and has the
// last word on who listens and on the counts.

// entering is the effect of that word.
type entering struct {
	registered
	author string
	topics []topicName
}

// Ahead is the word of the log for a SUBSCRIBE that stands in a transaction of a
// group, nil where nothing in that group would reach the client by it. author is the
// client's name for EXEC (commands.Client.Author).
func (h *Hub) Ahead(c *commands.Client, group int, author string, spec *commands.Spec, args []string) []string {
	p, k := h.place.Load(), slices.Index(joined[:], spec.Name)
	if p == nil || k < 0 {
		return nil
	}
	s := h.of(c)
	if s.exec != author || s.group != group { // a refused EXEC is sent to another group
		s.exec, s.group = author, group
		s.ahead, s.aheadBytes = map[topicName]bool{}, 0
	}
	price := p.priceOfJoining(s, kind(k), args[1:])
	if !h.memory.fits(len(args)-1, s.aheadBytes+price) {
		return nil
	}
	s.aheadBytes += price
	word := []string{logcmd.Subscribes, p.Origin, strconv.FormatUint(p.Start, 10), author}
	for _, text := range args[1:] {
		name := topicName{kind(k), text}
		counts := name.kind == patterns || p.slotMap().Owner(p.slotOf(text)) == group
		if _, known := s.topics[k][text]; known || s.ahead[name] || h.isOwn(name) || !counts && !name.spansGroups() {
			continue
		}
		s.ahead[name] = true
		more := "0"
		if counts {
			more = "1"
		}
		word = append(word, name.String(), more)
	}
	if len(word) == 4 {
		return nil
	}
	return word
}

// enter counts what a node's client joins.
func enter(tx *store.Tx, args []string) resp.Reply {
	c, node := censusOf(tx), args[1]
	e := entering{registered: registered{node: strings.Clone(node), start: c.start(node)}, author: strings.Clone(args[3])}
	if strconv.FormatUint(e.start, 10) != args[2] {
		return resp.OK // it is not known yet, or no more
	}
	for i := 4; i+1 < len(args); i += 2 {
		topic := args[i]
		name, ok := parseTopic(strings.Clone(topic))
		if !ok {
			continue
		}
		if name.countedIn(tx) {
			c.set(node, topic, c.told(node, topic)+number(args[i+1]))
		} else if !name.spansGroups() {
			continue
		}
		e.topics = append(e.topics, name)
	}
	tx.Emit(e)
	return resp.OK
}

// expect has the messages that follow in the same entry kept for who enters.
func (p *part) expect(e entering) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range e.topics {
		p.topic(name).joining++
	}
}

// enter lets a client in whose command is still under way. Otherwise its reply has
// said that nobody knows what became of it.
func (p *part) enter(e entering) {
	c := p.hub.waiting(e.author)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range e.topics {
		t := p.topic(name)
		t.joining--
		if c != nil && !c.Ended() && (name.spansGroups() || p.counts(name)) {
			c.Hold()
			t.clients[c] = struct{}{}
		}
		p.tidy(name, t)
		p.mark(name)
	}
	for _, late := range p.pending { // its SUBSCRIBE began before this entry was handed out
		if late.client != c || late.settled || !late.joins || late.ahead || late.countOnly {
			continue
		}
		if _, listens := p.topics[late.name].clients[c]; listens {
			p.withdraw(late)
			late.ahead = true
		}
	}
}

// waiting is the client that waits for the reply to the command of an author.
func (h *Hub) waiting(author string) *commands.Client {
	h.mu.Lock()
	defer h.mu.Unlock()
	for c := range h.clients {
		if c.Wrote(author) > 0 {
			return c
		}
	}
	return nil
}
