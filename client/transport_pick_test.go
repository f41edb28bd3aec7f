package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testing/short"
)

func TestTransportReturnsTheTicketOfAnAbandonedPick(t *testing.T) {
	short.Keep(t)
	synctest.Test(t, func(t *testing.T) {
		s := play(func(int, string) (any, error) {
			time.Sleep(2 * time.Second)
			return []any{"unused", int64(5)}, nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		transport := NewTransport(NewPool(s, "web"), TransportConfig{Least: true, Base: failingBase{}})
		_, err := transport.RoundTrip(httptest.NewRequestWithContext(ctx, "GET", "http://web/", nil))
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		time.Sleep(time.Minute)
		writes := slices.DeleteFunc(s.asked(), func(request string) bool { return request == "PICKINFO web" })
		if !slices.Equal(writes, []string{"PICK web LEAST", "PICKDONE web 5"}) {
			t.Errorf("requests %q", writes)
		}
	})
}

// failingBase fails every request with a network timeout.
type failingBase struct{}

func (failingBase) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, os.ErrDeadlineExceeded
}

func TestTransportReportsPoolErrors(t *testing.T) {
	short.Keep(t)
	synctest.Test(t, func(t *testing.T) {
		denied := errorReply("NOPERM denied")
		s := play(func(_ int, request string) (any, error) {
			switch {
			case request == "PICK web":
				return "a", nil
			case strings.HasPrefix(request, "PICKINFO"):
				return nil, denied
			}
			return nil, io.EOF
		})
		var reported error
		began := time.Now()
		transport := NewTransport(NewPool(s, "web"), TransportConfig{Base: failingBase{}, OnError: func(err error) { reported = err }})
		_, err := transport.RoundTrip(httptest.NewRequest("GET", "http://web/", nil))
		if !errors.Is(err, io.EOF) || time.Since(began) != poolTimeout || !errors.Is(reported, denied) {
			t.Errorf("%v after %v; reported %v", err, time.Since(began), reported)
		}
	})
}
