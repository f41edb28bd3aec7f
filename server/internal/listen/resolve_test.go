package listen

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitOwnNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log, published := slog.New(slog.NewTextHandler(&out, nil)), time.Now().Add(10*time.Second)
		lookup := func(_ context.Context, _, host string) ([]netip.Addr, error) {
			if host != "pod-0" || time.Now().Before(published) {
				return nil, &net.DNSError{Err: "no such host", Name: host}
			}
			return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := AwaitOwnNames(ctx, log, lookup, ":1", "[::]:1", "pod-0:1"); err != nil || time.Now().Before(published) {
			t.Fatalf("returned %v, %v before the name resolves", err, time.Until(published))
		}
		if strings.Count(out.String(), "name=pod-0") != 1 {
			t.Errorf("want one line about the wait:\n%s", &out)
		}
		if err := AwaitOwnNames(ctx, log, lookup, "pod-1:1"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a name that never resolves: %v", err)
		}
	})
}

func TestOwnNameWithThePreviousPodsAddress(t *testing.T) {
	const previous = "192.0.2.1" // only bound, never dialed
	if ln, err := net.Listen("tcp", previous+":0"); err == nil {
		ln.Close()
		t.Skip("this machine allows binding to foreign addresses")
	}
	err := checkOwnName(t.Context(), func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(previous)}, nil
	}, "pod-0")
	if err == nil || !strings.Contains(err.Error(), previous) {
		t.Fatal(err)
	}
}
