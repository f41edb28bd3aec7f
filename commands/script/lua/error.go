package lua

import "fmt"

// Error is what stops a program: an error of Lua, which pcall may catch, or a
// limit, which nothing may.
type Error struct {
	Value  Value  // a string, or what error() was given
	Source string // of the function at work, as debug.getinfo shows it
	Line   int
	Limit  bool
}

// Error implements error.
func (e *Error) Error() string {
	if s, ok := toString(e.Value); ok {
		return s
	}
	return "(error object is a " + TypeName(e.Value) + " value)"
}

// OutOfSteps reports whether the program exceeded Limits.Steps.
func (e *Error) OutOfSteps() bool { return e.Limit && e.Value == stepLimitText }

// OutOfMemory reports whether the program exceeded Limits.Bytes.
func (e *Error) OutOfMemory() bool { return e.Limit && e.Value == byteLimitText }

// Texts of the limits.
const (
	stepLimitText = "Script takes more steps than a script may"
	byteLimitText = "Script takes more memory than a script may"
)

// Throw stops the program with an error of any value.
func (m *Machine) Throw(v Value) {
	e := &Error{Value: v}
	e.Source, e.Line = m.position()
	panic(e)
}

// Abort ends the program because it has exceeded a limit. Nothing can catch that.
func (m *Machine) Abort(v Value) {
	e := &Error{Value: v, Limit: true}
	e.Source, e.Line = m.position()
	panic(e)
}

// position tells where the program is, as Redis's error handler sees it: the
// function at work, or its caller if that is a library's.
func (m *Machine) position() (source string, line int) {
	c := m.top
	if c != nil && c.fn.native != nil {
		c = c.prev
	}
	if c == nil || c.fn.native != nil {
		return "=[C]", -1
	}
	return c.fn.proto.source, c.line
}

// where is the prefix of an error's text that says where it was raised: level
// 0 is the function at work, 1 the one that called it. A function that was left
// by a tail call counts, and is nowhere.
func (m *Machine) where(level int) string {
	c := m.top
	passed := 0
	for ; level > 0 && c != nil; c = c.prev {
		level -= 1 + c.tail
		passed++
	}
	m.Step(passed / 4)
	if level < 0 || c == nil || c.fn.native != nil {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", shortSource(c.fn.proto.source), c.line)
}

// located is an error's text with where it was raised, and is counted: it may
// hold a text of the program's, and be kept.
func (m *Machine) located(level int, text string) string {
	m.Alloc(len(text))
	return m.where(level) + text
}

// raisef stops the program with a text; the function at work is at fault.
func (m *Machine) raisef(format string, args ...any) {
	m.Throw(m.located(0, fmt.Sprintf(format, args...)))
}

// Try runs f. An error of Lua's is returned; the machine is then where it was.
// A limit, and a panic of Go's, pass through.
func (m *Machine) Try(f func()) (err *Error) {
	stack, top, depths := m.stack, m.top, m.depths
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *Error:
			if r.Limit {
				panic(r)
			}
			err = r
			fallen := m.depth - depths.depth
			m.stack, m.top, m.depths = stack, top, depths
			m.unwound(fallen)
		default:
			panic(r)
		}
	}()
	f()
	return nil
}

// unwound counts what it takes Go to get out of calls by an error.
func (m *Machine) unwound(depth int) { m.Step(16 + 2*depth) }

// shortSource is the name of a chunk as errors show it.
func shortSource(source string) string {
	const room = 59 // LUA_IDSIZE, without the end
	if source == "" {
		source = "?"
	}
	switch source[0] {
	case '=':
		return source[1:min(len(source), room+1)]
	case '@':
		if s := source[1:]; len(s) > room {
			return "..." + s[len(s)-room+3:]
		}
		return source[1:]
	}
	const frame = len(`[string "..."]`)
	line := source
	for i := range len(line) {
		if line[i] == '\n' || line[i] == '\r' {
			line = line[:i]
			break
		}
	}
	if len(line) > room-frame {
		line = line[:room-frame]
	} else if len(line) == len(source) {
		return `[string "` + line + `"]`
	}
	return `[string "` + line + `..."]`
}
