// Package extension gives exported types operations that only coordd may call. An exported method would
// become part of the released API.
package extension

// Handle is embedded under an unexported name, in the type that has the operations T.
type Handle[T any] struct{ operations T }

// New returns the Handle of operations.
func New[T any](operations T) Handle[T] { return Handle[T]{operations} }

func (h *Handle[T]) get() T { return h.operations }

// Of returns the operations of a value that embeds a Handle.
func Of[T any](v interface{ get() T }) T { return v.get() }
