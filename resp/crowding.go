package resp

import (
	"bytes"
	"sync/atomic"
)

// A small command takes far more memory while it is served than as input, so the input budget does not bound
// the pipelines of many connections. While those have too many commands together, each connection's input is
// served in small pieces. Nobody waits for that, and no connection is closed.

const (
	// commandCost is the memory that a command takes while it is served, in bytes.
	commandCost = 512
	// While the server is crowded, a piece of input has crowdedLines lines, but at least crowdedPiece bytes.
	// Lines, which are two for each argument, measure the memory of commands better than bytes do.
	crowdedLines = 256
	crowdedPiece = 1 << 10
	// piecesPerRead is how many pieces are then read at a time. The rest waits in the socket.
	piecesPerRead = 4
	// shortPipeline is the number of commands up to which a pipeline is not counted.
	shortPipeline = 16
)

// crowding counts the commands that the connections of a Server are serving.
type crowding struct{ commands atomic.Int64 }

// set replaces a connection's part of the count.
func (cr *crowding) set(counted *int, commands int) {
	if commands <= shortPipeline {
		commands = 0
	}
	if commands != *counted {
		cr.commands.Add(int64(commands - *counted))
		*counted = commands
	}
}

// isCrowded reports whether the commands take more memory than the pool of the input budget has.
func (s *Server) isCrowded() bool {
	commands := s.crowding.commands.Load()
	return commands > 0 && commands*commandCost > int64(s.budget.poolSize())
}

// firstPiece returns how many bytes of input are served at once on a crowded server.
func firstPiece(input []byte) (size int) {
	for range crowdedLines {
		end := bytes.IndexByte(input[size:], '\n')
		if end < 0 {
			return len(input)
		}
		size += end + 1
	}
	return min(max(size, crowdedPiece), len(input))
}
