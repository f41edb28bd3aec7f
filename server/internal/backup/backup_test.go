package backup

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"coordd/internal/features"
	"coordd/ring"
	"coordd/store"
)

func sampleSnapshot(t testing.TB, valueSize int, lastToken uint64) []byte {
	value := make([]byte, valueSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	s := store.New(ring.SlotOf)
	tx := s.Begin(7, 1000)
	tx.Set("key", string(value))
	tx.On(store.System).Set("internal", "state")
	tx.Done()
	s.SkipTokens(lastToken)
	var b bytes.Buffer
	if _, err := s.Freeze().WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func oneGroup() Header { return Header{Groups: []Group{{ID: 1, Slots: Slots(ring.New(1), 1)}}} }

func sampleRegistry() map[string]string { return map[string]string{"name": "value"} }

func writing(snapshot []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(snapshot)
		return err
	}
}

func wrap(t testing.TB, snapshot []byte) []byte {
	var b bytes.Buffer
	if err := encode(&b, oneGroup(), sampleRegistry(), writing(snapshot)); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestCopyChangesOnlyTheToken(t *testing.T) {
	r, err := NewReader(bytes.NewReader(wrap(t, sampleSnapshot(t, 3*maxFrame, 5))))
	if err != nil {
		t.Fatal(err)
	}
	if at, err := r.Next(); err != nil || at.Index != 7 || at.LastToken != 5 {
		t.Fatal(at, err)
	}
	var out bytes.Buffer
	internal, err := r.Copy(&out, 1<<40)
	if err := errors.Join(err, r.Finish()); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(out.Bytes(), sampleSnapshot(t, 3*maxFrame, 1<<40)) {
		t.Error("the copy differs")
	}
	if keys, _ := internal.Keys(0); keys != 0 {
		t.Error("client keys were kept in memory")
	}
}

func TestEveryDamagedByteIsDetected(t *testing.T) {
	whole := wrap(t, sampleSnapshot(t, 10, 0))
	discard := func(r io.Reader) (Header, error) { return Copy(io.Discard, r) }
	for _, verify := range []func(io.Reader) (Header, error){Check, discard} {
		for i := range whole {
			if _, err := verify(bytes.NewReader(whole[:i])); !errors.Is(err, ErrTruncated) {
				t.Errorf("cut at %d: %v", i, err)
			}
			flipped := slices.Clone(whole)
			flipped[i] ^= 1
			if _, err := verify(bytes.NewReader(flipped)); err == nil {
				t.Errorf("a change of byte %d was accepted", i)
			}
		}
	}
	whole[len(magic)+wordSize-1]++
	if _, err := Check(bytes.NewReader(whole)); !errors.Is(err, ErrVersion) {
		t.Errorf("newer format: %v", err)
	}
}

func TestUnreadableContentFailsABackup(t *testing.T) {
	good := sampleSnapshot(t, 3*maxFrame, 0)
	for name, c := range map[string]struct {
		snapshot []byte
		want     error
	}{
		"intact":    {good, nil},
		"bad start": {good[1:], ErrCorrupt},
		"bad end":   {good[:len(good)-1], ErrCorrupt},
	} {
		file := wrap(t, c.snapshot)
		var copied, written bytes.Buffer
		if _, err := Copy(&copied, bytes.NewReader(file)); !errors.Is(err, c.want) {
			t.Errorf("%s: Copy: %v", name, err)
		}
		if err := Write(&written, oneGroup(), sampleRegistry(), writing(c.snapshot)); !errors.Is(err, c.want) {
			t.Errorf("%s: Write: %v", name, err)
		}
		if c.want == nil && (!bytes.Equal(copied.Bytes(), file) || !bytes.Equal(written.Bytes(), file)) {
			t.Errorf("%s: the files differ", name)
		}
	}
	if err := Write(io.Discard, oneGroup(), nil, func(io.Writer) error { return io.ErrNoProgress }); err != io.ErrNoProgress {
		t.Errorf("an error of the source became %v", err)
	}
}

func TestCopyAcceptsANewerFeatureVersion(t *testing.T) {
	var file, copied bytes.Buffer
	if err := encode(&file, Header{FeatureVersion: features.Latest + 1}, nil, writing([]byte("unknown"))); err != nil {
		t.Fatal(err)
	}
	if _, err := Copy(&copied, bytes.NewReader(file.Bytes())); err != nil || !bytes.Equal(copied.Bytes(), file.Bytes()) {
		t.Errorf("copied %d of %d bytes: %v", copied.Len(), file.Len(), err)
	}
}

// The input is tried as a file, and as the content of one with valid checksums.
func FuzzCheck(f *testing.F) {
	f.Add(sampleSnapshot(f, 10, 0))
	f.Add(wrap(f, sampleSnapshot(f, 10, 0)))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = Check(bytes.NewReader(data))
		if _, err := Check(bytes.NewReader(wrap(t, data))); err == nil {
			if _, err := store.New(ring.SlotOf).ReadFrom(bytes.NewReader(data)); err != nil {
				t.Errorf("Check accepts a snapshot that a node refuses: %v", err)
			}
		}
	})
}

func TestTokenFloor(t *testing.T) {
	const hour = 3600e6
	taken := time.UnixMicro(tokenEpoch + hour)
	for name, c := range map[string]struct {
		last   uint64
		now    time.Time
		want   uint64 // 0: refused
		behind bool
	}{
		"usual":                   {5, taken.Add(time.Hour), 2 * hour, false},
		"small skew":              {5, taken.Add(-time.Second), hour - 1e6, false},
		"counter ahead of clock":  {9 * hour, taken.Add(time.Hour), 10 * hour, false},
		"clock not set":           {5, time.Unix(0, 0), 5 + 365*24*hour, true},
		"clock far in the future": {5, taken.AddDate(300, 0, 0), 0, false},
		"counter overflows":       {1<<64 - 1, taken.Add(time.Hour), 0, false},
	} {
		got, behind, err := TokenFloor(store.Position{LogTime: taken.UnixMilli() - 7, WallOffset: 7, LastToken: c.last}, c.now)
		if got != c.want || behind != c.behind || (err != nil) != (c.want == 0) {
			t.Errorf("%s: got %d, %v, %v; want %d", name, got, behind, err, c.want)
		}
	}
}
