package main

import (
	"errors"
	"fmt"
	"net"

	"coordd/resp"
)

// prove reads what this node shows to others: its certificates, and the proof
// that it belongs to the cluster.
func (srv *server) prove() (err error) {
	s := srv.settings
	srv.certs.setting, srv.certs.log = srv.live.Get, srv.log
	if s.TLSPort > 0 || s.TLSCluster == "yes" {
		if err = srv.certs.load(); err != nil {
			return err
		}
	}
	switch {
	case s.TLSCluster == "yes":
		srv.proof = srv.certs.proof()
	case len(s.Secrets) > 0:
		if srv.proof, err = secretAuth(s.Secrets); err != nil {
			return usageError{fmt.Errorf("cluster secret: %w", err)}
		}
	}
	return nil
}

// tryPorts finds out whether the ports for clients can be taken.
func (srv *server) tryPorts() error {
	ln, err := srv.listen()
	if err != nil {
		return err
	}
	return ln.Close()
}

// listen takes the ports for clients.
func (srv *server) listen() (net.Listener, error) {
	s := srv.settings
	var plain net.Listener
	var err error
	if s.plainPort() > 0 {
		if plain, err = net.Listen("tcp", s.Addr); err != nil {
			return nil, fmt.Errorf("client port: %w", err)
		}
	}
	if s.TLSPort == 0 {
		return plain, nil
	}
	secure, err := net.Listen("tcp", s.clientAddress(s.TLSPort))
	if err != nil {
		if plain != nil {
			err = errors.Join(err, plain.Close())
		}
		return nil, fmt.Errorf("client port for TLS: %w", err)
	}
	return resp.WithTLS(plain, secure, srv.files.handshakes, srv.certs.forClients, srv.log), nil
}
