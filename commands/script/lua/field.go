package lua

import "sync/atomic"

// Field is a constant string key, such as the name of a global or of a library function. It
// remembers where it was last found in a large table, which saves hashing it. Machines may share it.
type Field struct {
	name string
	key  Value
	at   atomic.Int32
}

// NewField returns the Field of a name.
func NewField(name string) *Field { return &Field{name: name, key: name} }

// find is Table.find.
func (f *Field) find(t *Table) int {
	if t.index == nil {
		return t.find(f.key)
	}
	if i := int(f.at.Load()); i < len(t.entries) {
		if name, ok := t.entries[i].key.(string); ok && name == f.name {
			return i
		}
	}
	i := t.find(f.key)
	if i >= 0 {
		f.at.Store(int32(i))
	}
	return i
}

// getField is get for a Field.
func (m *Machine) getField(t *Table, f *Field) Value {
	m.Spend(m.stringLookup(f.name))
	if i := f.find(t); i >= 0 {
		return t.entries[i].value
	}
	return nil
}

// SetField is Set for a Field.
func (m *Machine) SetField(t *Table, f *Field, value Value) {
	if i := f.find(t); i >= 0 {
		t.entries[i].value = value
	} else {
		m.setEntry(t, f.key, value)
	}
}
