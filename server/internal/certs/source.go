package certs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"

	"coordd/internal/textfile"
)

// source is everything that credentials are made from: the tls-* settings, and the content of their files.
type source struct {
	cert, key, caFile textfile.PEM
	caDir             string
	inCADir           []textfile.PEM // all but the node's own chain
	isCertInCADir     bool

	authClients, protocols string
}

func (s *source) equal(other *source) bool { return reflect.DeepEqual(s, other) }

// reread returns a file's present content. A pipe gives its content only once, so it keeps the one in use.
func (s *source) reread(path string) (textfile.PEM, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		for _, file := range []textfile.PEM{s.cert, s.key, s.caFile} {
			if file.Path == path {
				return file, nil
			}
		}
	}
	return textfile.ReadPEM(path)
}

// readSource also returns what it has read before an error.
func (c *Files) readSource(setting func(name string) string) (s *source, err error) {
	inUse := new(source)
	if current := c.current.Load(); current != nil {
		inUse = current.source
	}
	s = &source{caDir: setting("tls-ca-cert-dir"), authClients: setting("tls-auth-clients"), protocols: setting("tls-protocols")}
	if s.cert, err = inUse.reread(setting("tls-cert-file")); err != nil {
		return s, fmt.Errorf("tls-cert-file: %w", err)
	}
	if s.key, err = inUse.reread(setting("tls-key-file")); err != nil {
		return s, fmt.Errorf("tls-key-file: %w", err)
	}
	if path := setting("tls-ca-cert-file"); path != "" {
		if s.caFile, err = inUse.reread(path); err != nil {
			return s, fmt.Errorf("tls-ca-cert-file: %w", err)
		}
	}
	if s.caDir != "" {
		if err := s.readCADir(); err != nil {
			return s, fmt.Errorf("tls-ca-cert-dir: %w", err)
		}
	}
	return s, nil
}

// readCADir passes over subdirectories and links without a target, which a mounted Kubernetes Secret has.
func (s *source) readCADir() error {
	entries, err := os.ReadDir(s.caDir)
	if err != nil {
		return err
	}
	own, err := os.Stat(s.cert.Path)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		path := filepath.Join(s.caDir, entry.Name())
		switch info, err := os.Stat(path); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case os.SameFile(info, own):
			s.isCertInCADir = true
		case info.Mode().IsRegular():
			file, err := textfile.ReadPEM(path)
			if err != nil {
				return err
			}
			s.inCADir = append(s.inCADir, file)
		}
	}
	return nil
}
