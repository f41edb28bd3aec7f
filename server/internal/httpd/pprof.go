package httpd

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"time"
)

const maxProfileSeconds = 300

// Profiles serves Go's profiles under /debug/pprof/. It avoids net/http/pprof, whose import
// would publish them, without authentication, on the DefaultServeMux of any embedding program.
func Profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/{$}", listProfiles)
	mux.HandleFunc("/debug/pprof/{name}", writeProfile)
	mux.Handle("/debug/pprof/profile", recording(pprof.StartCPUProfile, pprof.StopCPUProfile, "30"))
	mux.Handle("/debug/pprof/trace", recording(trace.Start, trace.Stop, "1"))
	return mux
}

func listProfiles(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprintln(w, "/debug/pprof/profile?seconds=30\n/debug/pprof/trace?seconds=1")
	for _, p := range pprof.Profiles() {
		fmt.Fprintln(w, "/debug/pprof/"+p.Name())
	}
}

func writeProfile(w http.ResponseWriter, r *http.Request) {
	p := pprof.Lookup(r.PathValue("name"))
	debug, err := strconv.Atoi(cmp.Or(r.FormValue("debug"), "0"))
	switch {
	case p == nil:
		http.Error(w, "unknown profile: see /debug/pprof/", http.StatusNotFound)
	case err != nil:
		http.Error(w, "debug must be an integer", http.StatusBadRequest)
	case r.FormValue("seconds") != "":
		http.Error(w, "delta profiles are not supported: fetch two and use go tool pprof -base", http.StatusBadRequest)
	default:
		if r.FormValue("gc") == "1" {
			runtime.GC()
		}
		_ = p.WriteTo(w, debug) // fails only if the client has gone
	}
}

// recording serves a profile that is collected over some seconds.
func recording(start func(io.Writer) error, stop func(), defaultSeconds string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		seconds, err := strconv.Atoi(cmp.Or(r.FormValue("seconds"), defaultSeconds))
		if err != nil || seconds < 1 || seconds > maxProfileSeconds {
			http.Error(w, fmt.Sprintf("seconds must be an integer from 1 to %d", maxProfileSeconds), http.StatusBadRequest)
			return
		}
		length := time.Duration(seconds) * time.Second
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(length + writeTimeout)) // fails only on a closed connection
		w.Header().Set("Content-Type", "application/octet-stream")
		if err := start(w); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		defer stop()
		select {
		case <-time.After(length):
		case <-r.Context().Done():
		}
	}
}
