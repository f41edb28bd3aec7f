// Package resp serves connections, and reads and writes the Redis protocol.
//
// Reading order: reply.go (the value that all of coordd answers with),
// append.go and double.go (how it looks on the wire), token.go, parse.go and
// transcode.go (the way back, and from one protocol to another), limits.go,
// request.go and scan.go (where a command ends, and which may not pass), inline.go, guard.go
// with segments.go and source.go (reading), budget.go (backpressure on large requests), pipeline.go (arguments), server.go,
// listen.go and tls.go (connections come), serve.go, ending.go and drain.go (are served, and go),
// conn.go, output.go and watch.go (one connection), arrivals.go and mark.go (when its input came), batch.go, lend.go and
// eventloop_linux.go (many connections at once), client.go.
//
// # Parsing
//
// redcon parses the requests that are complete in the read buffer (request.go). It has no limits
// and would start over with each read, so the scanner (scan.go) takes partial, oversized and invalid
// requests, and inline ones, whose quoting follows Redis. Both record the lengths of the arguments,
// by which pipeline.go slices them without parsing again.
//
// # Life of a pipeline
//
// The guard reads once (up to 64 KB). The commands that are whole are copied into one
// allocation. Session.Serve gets all of them as one slice, on the
// connection's own goroutine; then the replies are written with one system call.
//
// # Event loops
//
// With a BatchHandler on Linux, the goroutine of a TCP connection that has nothing to read
// lends it to an event loop and sleeps. The loop reads all ready connections and offers
// their pipelines to its Batch. Conn.Complete sends the replies and returns the connection
// to the loop, so such a request takes one read, one write and no wake-up of its goroutine.
//
// A loop never waits. It wakes the goroutine for everything else: a pipeline that the Batch
// declines, a read that is large, incomplete or invalid, a full socket, and the end of
// the connection. TLS, Unix sockets and in-process connections are never lent.
//
// The loops use epoll directly. gnet v2.9.7 takes over a duplicate of the descriptor, so each
// return to blocking reads and writes would need a new net.Conn.
//
// # What a connection costs
//
// An idle connection holds no buffer: those come from pools when bytes arrive and go
// back when they have been served or sent. Most of what TestIdleConnectionIsCheap
// measures is a goroutine's stack.
package resp
