// Package peer is the one listener that the nodes of a cluster share: Raft of
// every group, forwarded commands, read confirmations and membership all come
// in on one port and are told apart by the first bytes of a connection.
//
// A connection opens with a preamble (preamble.go) that says which of four
// kinds it is:
//
//   - Raft: raw bytes between two raft transports of one group.
//   - Forward: frames of commands on their way to a leader, and of their replies.
//   - Renewals: the same for lease renewals, which must not wait behind large commands.
//   - Calls: numbered requests and answers (calls.go): small, quick, many at once.
//
// Before the preamble both sides prove that they belong together, where the
// node has proof to give (proof.go): TLS 1.3, each with a certificate, which is
// signed by a key that comes from the cluster's secret (secret.go) or by the
// operator's CA. Who does not pass has been read no byte from but that
// handshake, and has said nothing that anybody heeds. Link (link.go) is where
// connections in both directions are made; lobby.go bounds those that are
// not made yet.
//
// The package knows neither Raft nor commands: it moves bytes.
//
// For mutual TLS, the CA is the operator's, or an Ed25519 key derived from the cluster secret with
// PBKDF2, which signs a fresh key at each start. A PAKE would prevent offline guessing, but Go's
// standard library has none.
package peer
