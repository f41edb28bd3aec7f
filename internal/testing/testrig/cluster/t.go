package cluster

// T is what the harness asks of a test. A *testing.T is one; a program that
// runs clusters of its own brings another.
//
// Fatal and Fatalf do not return. What was handed to Cleanup runs when the test
// is over, the last first; the folders of TempDir are removed after it.
type T interface {
	Helper()
	Name() string
	TempDir() string
	Cleanup(func())
	Failed() bool
	Log(args ...any)
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}
