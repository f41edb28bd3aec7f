// Package lua runs programs in Lua 5.1, the language of Redis's scripts, such
// that they can do no harm and come out the same on every node.
//
// It is a language of its own rather than a library because of three things
// that cannot be added from outside:
//
//   - Every step and every byte is counted (Machine.Step, Machine.Alloc), also
//     inside of library functions: in a pattern that backtracks, a table that
//     grows, a string that doubles. The same program stops at the same point
//     on every node, and nothing that it does takes long between two counts.
//   - Tables are walked in Redis's order, which depends on nothing but the program.
//     Nothing shows an address, a clock or a random number of the machine, and
//     numbers are the same to their last bit on processors of all kinds.
//   - Errors, limits and corner cases are Lua 5.1's, as clients know them from
//     Redis: texts name variables ("attempt to index local 'x' (a nil value)").
//
// Reading order: value.go and number.go (what a program handles), table*.go,
// scan.go (tokens), parser.go with parse_*.go (a program becomes a tree of Go
// functions at once, without a syntax tree between), machine.go, call.go and
// operate.go (how it runs), error.go, coroutine.go, then the libraries lib_*.go.
//
// gopher-lua cannot be metered: in v1.1.2 the single instruction t[67108863] = 1 allocates 5.9 GB in
// 20 s, and its patterns and parser are just as unbounded.
package lua
