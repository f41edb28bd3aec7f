package server

import "net/http"

// Handler returns the dashboard, /metrics and the probes for the program's own HTTP server. It
// needs no HTTPAddr, and works under any path prefix, with or without [http.StripPrefix]:
//
//	mux.Handle("/coordd/", srv.Handler())
//
// Passwords, ACLs, protected-mode and http-hosts apply as on the HTTP port. Once the node has
// stopped, every request gets status 503.
func (s *Server) Handler() http.Handler { return s.node.Handler() }
