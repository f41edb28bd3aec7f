// Package errs holds the error replies that several command packages use. Replies
// made in apply are replicated state: changing a text needs a new feature version.
package errs
