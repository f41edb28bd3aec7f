package server

import "coordd/server/internal/node"

// Node lets tests place groups and see where they are.
func (s *Server) Node() *node.Node { return s.node }
