// Package handler has what command handlers share: argument parsing, expiry,
// scanning, sampling and common replies.
package handler
