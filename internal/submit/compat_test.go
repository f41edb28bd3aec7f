package submit

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
)

type notifierFunc func(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error)

func (f notifierFunc) ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	return f(ctx, cmds, queued)
}

func TestAdapterReturnsOnceTheCommandsAreQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		isQueued, commit := false, make(chan struct{})
		log := Of(notifierFunc(func(_ context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
			isQueued = true
			queued()
			<-commit
			return cmds, nil
		}), Marks{})
		future := log.Submit(t.Context(), [][]byte{[]byte("a")}, Options{Renewal: true, ClosedLoop: true})
		if !isQueued {
			t.Error("Submit returned before the commands were queued")
		}
		close(commit)
		if replies, err := future.Wait(); err != nil || string(replies[0]) != "a" {
			t.Errorf("got %q, %v", replies, err)
		}
	})
}

func TestAdapterPassesOptionsAsMarks(t *testing.T) {
	type mark string
	marker := func(name mark) func(context.Context) context.Context {
		return func(ctx context.Context) context.Context { return context.WithValue(ctx, name, true) }
	}
	refused := errors.New("refused before it was queued")
	var seen []Options
	log := Of(notifierFunc(func(ctx context.Context, _ [][]byte, _ func()) ([][]byte, error) {
		seen = append(seen, Options{Renewal: ctx.Value(mark("renewal")) != nil, ClosedLoop: ctx.Value(mark("loop")) != nil})
		return nil, refused
	}), Marks{Renewal: marker("renewal"), ClosedLoop: marker("loop")})
	want := []Options{{}, {Renewal: true}, {ClosedLoop: true}}
	for _, options := range want {
		if _, err := log.Submit(t.Context(), nil, options).Wait(); err != refused {
			t.Errorf("%+v: %v", options, err)
		}
	}
	if !slices.Equal(seen, want) {
		t.Errorf("the log saw %+v, want %+v", seen, want)
	}
}

func TestAdapterRaisesAPanicInWait(t *testing.T) {
	log := Of(notifierFunc(func(context.Context, [][]byte, func()) ([][]byte, error) { panic("fault") }), Marks{})
	future := log.Submit(t.Context(), nil, Options{})
	defer func() {
		if got := recover(); got != "fault" {
			t.Errorf("Wait raised %v", got)
		}
	}()
	_, _ = future.Wait()
}
