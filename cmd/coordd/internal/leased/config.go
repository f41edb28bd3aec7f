// Package leased holds a lock or a pool membership under a lease while a command runs. It
// implements coordd lock and coordd register on top of package client.
package leased

import (
	"cmp"
	"context"
	"errors"
	"log"
	"time"

	"coordd/client"
	"coordd/cmd/coordd/internal/job"
	"coordd/cmd/coordd/internal/remote"
)

const (
	renewalsPerTTL = 5
	// releaseAttempts is how many reply timeouts an exit may be delayed by.
	releaseAttempts = 3
)

var errNoAnswer = errors.New("the cluster did not answer in time")

// Config is what locks and registrations have in common.
type Config struct {
	Cluster remote.Options
	DB      int
	TTL     time.Duration
	Command []string
	Log     *log.Logger
}

func (c *Config) renewInterval() time.Duration { return c.TTL / renewalsPerTTL }

// replyTimeout leaves time to ask again before the lease expires.
func (c *Config) replyTimeout() time.Duration {
	return min(cmp.Or(c.Cluster.Timeout, c.TTL), c.renewInterval())
}

// findCommand returns a job.StartError if there is a command that is missing or not executable.
func (c *Config) findCommand() error {
	if len(c.Command) == 0 {
		return nil
	}
	return job.Find(c.Command[0])
}

func (c *Config) connect(ctx context.Context) (*remote.Session, error) {
	return c.Cluster.OpenSession(ctx, remote.SessionConfig{DB: c.DB, Timeout: c.replyTimeout(), Log: c.Log})
}

// release runs a Revoke or Leave. During an outage it soon gives up.
func (c *Config) release(what string, release func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), releaseAttempts*c.replyTimeout())
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- release(ctx) }() // ends with the session at the latest
	err := errNoAnswer
	select {
	case err = <-result:
	case <-ctx.Done():
	}
	if err != nil && !errors.Is(err, client.ErrNotHeld) {
		c.Log.Printf("%s is left to expire: %v", what, err)
	}
}
