package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
)

// An outcome is what becomes of a write whose connection breaks.
type outcome int

const (
	appliedOnce outcome = iota
	unknown             // it fails with ErrUnknownOutcome, and is not repeated
	failed              // it fails with the connection's error, and is not repeated
	refused             // it is never sent
)

// A way is one in which go-redis lets a program send INCR key.
type way struct {
	name string // begins with the method of Client or AutoPipeliner that it covers
	want outcome
	incr func(ctx context.Context, db *client.Client, key string) error
}

var incrScript = redis.NewScript("return redis.call('INCR', KEYS[1])")

// waysOf returns the ways that a Client has in common with what is derived from it.
func waysOf(name string, want outcome, derive func(*client.Client) redis.Cmdable) []way {
	type doer interface {
		Do(context.Context, ...any) *redis.Cmd
		DoRaw(context.Context, ...any) *redis.RawCmd
		Process(context.Context, redis.Cmder) error
	}
	var ways []way
	add := func(how string, incr func(ctx context.Context, db redis.Cmdable, key string) error) {
		ways = append(ways, way{name + "/" + how, want, func(ctx context.Context, db *client.Client, key string) error {
			return incr(ctx, derive(db), key)
		}})
	}
	add("Incr", func(ctx context.Context, db redis.Cmdable, key string) error { return db.Incr(ctx, key).Err() })
	add("Script", func(ctx context.Context, db redis.Cmdable, key string) error {
		return incrScript.Eval(ctx, db, []string{key}).Err()
	})
	add("Do", func(ctx context.Context, db redis.Cmdable, key string) error {
		return db.(doer).Do(ctx, "INCR", key).Err()
	})
	add("DoRaw", func(ctx context.Context, db redis.Cmdable, key string) error {
		return db.(doer).DoRaw(ctx, "INCR", key).Err()
	})
	add("Process", func(ctx context.Context, db redis.Cmdable, key string) error {
		cmd := redis.NewIntCmd(ctx, "incr", key)
		return errors.Join(db.(doer).Process(ctx, cmd), cmd.Err())
	})
	for how, begin := range map[string]func(redis.Cmdable) redis.Pipeliner{"Pipeline": redis.Cmdable.Pipeline, "TxPipeline": redis.Cmdable.TxPipeline} {
		add(how, func(ctx context.Context, db redis.Cmdable, key string) error {
			p := begin(db)
			cmd := p.Incr(ctx, key)
			_, _ = p.Exec(ctx) // the command must have the error too
			return cmd.Err()
		})
	}
	add("Pipelined", func(ctx context.Context, db redis.Cmdable, key string) error {
		_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error { return p.BatchProcess(ctx, redis.NewCmd(ctx, "incr", key)) })
		return err
	})
	add("TxPipelined", func(ctx context.Context, db redis.Cmdable, key string) error {
		_, err := db.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Do(ctx, "incr", key).Err() })
		return err
	})
	return ways
}

func orPanic[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func allWays() []way {
	fullDuplex := &redis.AutoPipelineOptions{FullDuplex: true}
	var ways []way
	for name, derive := range map[string]func(*client.Client) redis.Cmdable{
		"Client":            func(db *client.Client) redis.Cmdable { return db },
		"WithTimeout":       func(db *client.Client) redis.Cmdable { return db.WithTimeout(time.Minute) },
		"AddHook":           func(db *client.Client) redis.Cmdable { db.AddHook(passingHook{}); return db },
		"AutoPipeline":      func(db *client.Client) redis.Cmdable { return orPanic(db.AutoPipeline()) },
		"AsyncAutoPipeline": func(db *client.Client) redis.Cmdable { return orPanic(db.AsyncAutoPipeline()) },
		"AutoPipelineWithOptions in full duplex": func(db *client.Client) redis.Cmdable {
			return orPanic(db.AutoPipelineWithOptions(fullDuplex))
		},
		"AsyncAutoPipelineWithOptions in full duplex": func(db *client.Client) redis.Cmdable {
			return orPanic(db.WithTimeout(time.Minute).AsyncAutoPipelineWithOptions(fullDuplex))
		},
		"AsyncAutoPipelineWithOptions unordered": func(db *client.Client) redis.Cmdable {
			return orPanic(db.AsyncAutoPipelineWithOptions(&redis.AutoPipelineOptions{Unordered: true, MaxConcurrentBatches: 4}))
		},
	} {
		ways = append(ways, waysOf(name, appliedOnce, derive)...)
	}
	ofClones := failed
	if client.ClonesKeepHooks() {
		ofClones = appliedOnce
	}
	return slices.Concat(ways,
		waysOf("WithTimeout of go-redis", ofClones, func(db *client.Client) redis.Cmdable { return db.Client.WithTimeout(time.Minute) }),
		waysOf("Conn", unknown, func(db *client.Client) redis.Cmdable { return db.Conn() }),
		waysOf("EphemeralConn", unknown, func(db *client.Client) redis.Cmdable { return db.EphemeralConn() }),
		otherWays(fullDuplex),
	)
}

func otherWays(fullDuplex *redis.AutoPipelineOptions) []way {
	return []way{
		{"Watch/Incr", unknown, func(ctx context.Context, db *client.Client, key string) error {
			return db.Watch(ctx, func(tx *redis.Tx) error { return tx.Incr(ctx, key).Err() }, "other")
		}},
		{"Watch/TxPipelined", unknown, func(ctx context.Context, db *client.Client, key string) error {
			return db.Watch(ctx, func(tx *redis.Tx) error {
				_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Incr(ctx, key).Err() })
				return err
			}, "other")
		}},
		{"DoRawWriteTo", unknown, func(ctx context.Context, db *client.Client, key string) error {
			return db.DoRawWriteTo(ctx, io.Discard, "incr", key).Err()
		}},
		{"Submit", appliedOnce, func(ctx context.Context, db *client.Client, key string) error {
			return orPanic(db.AsyncAutoPipeline()).Submit(ctx, redis.NewIntCmd(ctx, "incr", key)).Wait()
		}},
		{"FDPipelined", refused, func(ctx context.Context, db *client.Client, key string) error {
			return orPanic(db.AutoPipelineWithOptions(fullDuplex)).FDPipelined(ctx, []redis.Cmder{redis.NewIntCmd(ctx, "incr", key)})
		}},
		{"Pipelined with a command on the connection", failed, func(ctx context.Context, db *client.Client, key string) error {
			_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error { p.ClientID(ctx); return p.Incr(ctx, key).Err() })
			return err
		}},
	}
}

type passingHook struct{}

func (passingHook) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (passingHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }
func (passingHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// A fault is what happens to the first request that names a key.
type fault string

const (
	requestLost fault = "request lost"
	replyLost   fault = "reply lost"
	replyLate   fault = "reply after the deadline"
)

type faultyConn struct {
	net.Conn
	fault fault
	key   string
	met   *atomic.Bool // on any connection
	sent  bool         // that request, on this one
}

func (c *faultyConn) Write(b []byte) (int, error) {
	c.sent = bytes.Contains(b, []byte(c.key)) && !c.met.Swap(true)
	if c.sent && c.fault == requestLost {
		c.Close()
	}
	return c.Conn.Write(b)
}

func (c *faultyConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.sent {
		return n, err
	}
	if c.fault == replyLost {
		c.Close()
		return 0, io.EOF
	}
	for err == nil { // until the deadline
		_, err = c.Conn.Read(b)
	}
	return 0, err
}

// incrThrough sends a write in one way, on a new client whose connection has a fault.
func incrThrough(ctx context.Context, t *testing.T, addr string, w way, f fault) (key string, sent bool, err error) {
	var met atomic.Bool
	key = fmt.Sprintf("%s, %s", w.name, f)
	db := dial(t, client.DialConfig{Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &faultyConn{Conn: conn, fault: f, key: key, met: &met}, nil
	}}, addr)
	defer db.Close()
	err = w.incr(ctx, db, key)
	return key, met.Load(), err
}

func TestEveryWayToSendSurvivesABrokenConnection(t *testing.T) {
	t.Parallel()
	n := start(t, 1).Nodes[0]
	for _, w := range allWays() {
		for f, runs := range map[fault]string{requestLost: "", replyLost: "1"} {
			key, sent, err := incrThrough(bounded(t), t, n.Addr, w, f)
			var ok bool
			switch got := n.Do(t, "GET", key).Str; w.want {
			case appliedOnce:
				ok = sent && err == nil && got == "1"
			case unknown, failed:
				ok = sent && err != nil && got == runs && errors.Is(err, client.ErrUnknownOutcome) == (w.want == unknown)
			case refused:
				ok = !sent && errors.Is(err, redis.ErrFDPipelineUnavailable)
			}
			if !ok {
				t.Errorf("%s: sent: %v, error: %v, counter: %q", key, sent, err, n.Do(t, "GET", key).Str)
			}
		}
	}
}

func TestAWriteThatOutlastsItsDeadlineHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	n := start(t, 1).Nodes[0]
	for _, w := range waysOf("Client", unknown, func(db *client.Client) redis.Cmdable { return db }) {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			incr := w.incr
			w.incr = func(ctx context.Context, db *client.Client, key string) error {
				must[string](t)(db.Ping(ctx).Result()) // the deadline must not pass during the login
				ctx, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				return incr(ctx, db, key)
			}
			_, sent, err := incrThrough(bounded(t), t, n.Addr, w, replyLate)
			if !sent || !errors.Is(err, client.ErrUnknownOutcome) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("sent: %v, error: %v", sent, err)
			}
		})
	}
}

// A raw reply has no error, so the client must look into it for a refusal of ONCE.
func TestRawRepliesAreThoseOfTheCommand(t *testing.T) {
	t.Parallel()
	ctx := bounded(t)
	db := dial(t, client.DialConfig{}, start(t, 1).Nodes[0].Addr)
	for command, want := range map[string]string{"PUBLISH news hello": ":0", "INCRBY n text": "-ERR value is not an integer or out of range"} {
		var args []any
		for arg := range strings.FieldsSeq(command) {
			args = append(args, arg)
		}
		var streamed bytes.Buffer
		raw, err := db.DoRaw(ctx, args...).Result()
		err = errors.Join(err, db.DoRawWriteTo(ctx, &streamed, args...).Err())
		if want += "\r\n"; err != nil || string(raw) != want || streamed.String() != want {
			t.Errorf("%s: got %q and %q (error: %v), want %q", command, raw, &streamed, err, want)
		}
	}
}

// sendsNoWrite has the other methods that do not just build a command.
const sendsNoWrite = `CSCRefreshStats CSCStats Close Config FTExplainCli GetMaintNotificationsManager GetPushNotificationHandler IsBlocking IsClosed Len
	NodeAddress Options PoolStats PSubscribe RegisterPushNotificationHandler SSubscribe String Subscribe Sync WaitClosed`

// A new version of go-redis may have a new way.
func TestEveryWayToSendIsKnown(t *testing.T) {
	known := strings.Fields(sendsNoWrite)
	for _, w := range allWays() {
		known = append(known, strings.FieldsFunc(w.name, func(r rune) bool { return r == '/' || r == ' ' })...)
	}
	for _, receiver := range []reflect.Type{reflect.TypeFor[*client.Client](), reflect.TypeFor[*redis.AutoPipeliner](), reflect.TypeFor[*redis.Conn]()} {
		for method := range receiver.Methods() {
			returnsCommand := method.Type.NumOut() == 1 && method.Type.Out(0).Implements(reflect.TypeFor[redis.Cmder]())
			_, isCommand := reflect.TypeFor[redis.Cmdable]().MethodByName(method.Name)
			if !returnsCommand && !isCommand && !strings.HasSuffix(method.Name, "Builder") && !slices.Contains(known, method.Name) {
				t.Errorf("%v has the method %s: add it to allWays, or to sendsNoWrite", receiver, method.Name)
			}
		}
	}
}
