// Package manual checks that the documentation is true. It follows the tutorial, plays the redis examples, repeats
// the comparisons of WHY.md, and checks links, quoted messages and snippets. -update rewrites the snippets and comparisons.
package manual
