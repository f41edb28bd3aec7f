package main

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"coordd/internal/textfile"
)

// makeSecret has the nodes authenticate to each other, so that their peer ports are no way past a password.
// The secret stays in the cluster's directory. That of an ephemeral cluster goes with cleanUp.
func (o *localOptions) makeSecret() (cleanUp func(), err error) {
	dir, cleanUp := o.dir, func() {}
	if o.ephemeral {
		dir, err = os.MkdirTemp("", "coordd-local-")
		cleanUp = func() { _ = os.RemoveAll(dir) } // it holds only a secret that nothing accepts any more
	} else {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "secret")
	o.extra = append([]string{"--cluster-secret-file", path}, o.extra...)
	if _, err = os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		err = textfile.Replace(path, rand.Text()+"\n")
	}
	return cleanUp, err
}
