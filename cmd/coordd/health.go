package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/portkind"
	"coordd/internal/statefulset"
	"coordd/internal/wait"
)

const healthHelp = `Request /readyz, /livez or /stopz from a node's HTTP port, for containers without curl.
The exit status is 0 if the node answers 200, and 1 otherwise.

It needs no password, uses no proxy, and does not verify the certificate of an https URL.`

const healthTimeout = 5 * time.Second

func healthCommand() *cobra.Command {
	return &cobra.Command{
		Use: "health URL", Short: "Check one node through its HTTP port", Long: healthHelp, Args: oneURL,
		Example: "  coordd health http://127.0.0.1:9379/readyz",
		RunE: func(cmd *cobra.Command, args []string) error {
			status, err := getProbe(cmd.Context(), args[0])
			if status == 0 && portkind.MayExplain(err) {
				return cmp.Or(wrongPort(cmd.Context(), args[0]), err)
			}
			return err
		},
	}
}

// wrongPort returns an error if a valid URL names another port of a node than its HTTP port.
func wrongPort(ctx context.Context, probeURL string) error {
	u, _ := url.Parse(probeURL)
	kind := portkind.Identify(ctx, new(net.Dialer).DialContext, u.Host)
	if kind == portkind.Unknown || kind == portkind.HTTP {
		return nil
	}
	return fmt.Errorf("%s is %s, but this command needs the HTTP port, which the node's http-addr sets", u.Host, kind)
}

func oneURL(cmd *cobra.Command, args []string) error {
	if len(args) == 1 {
		if u, err := url.Parse(args[0]); err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") {
			return nil
		}
	}
	return usagef(cmd, "expected one http or https URL, such as http://127.0.0.1:9379/readyz")
}

// getProbe returns the HTTP status, or 0 without an answer. Any but 200 comes with an error.
func getProbe(ctx context.Context, probeURL string) (status int, err error) {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, probeURL, nil)
	if err != nil {
		return 0, err
	}
	unverified := &tls.Config{InsecureSkipVerify: true} // #nosec G402 -- no secret is sent, and certificates rarely name the loopback address
	response, err := (&http.Transport{TLSClientConfig: unverified, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		cause, _ := io.ReadAll(io.LimitReader(response.Body, 1024)) // the status is enough
		err = fmt.Errorf("HTTP status %d: %s", response.StatusCode, remote.Printable(strings.TrimSpace(string(cause))))
	}
	return response.StatusCode, err
}

// preStopHook delays the shutdown of a Kubernetes pod while the quorum needs it.
type preStopHook struct {
	service string // a DNS name that exists until the chart is uninstalled
	lookup  func(ctx context.Context, host string) ([]string, error)
	probe   func(ctx context.Context, url string) (status int, err error)
}

const (
	preStopPoll = time.Second
	// preStopLinger lets pods that are deleted together all pass the check, and the Service drop this one.
	preStopLinger = 3 * time.Second
)

func preStopCommand() *cobra.Command {
	hook := preStopHook{lookup: net.DefaultResolver.LookupHost, probe: getProbe}
	cmd := &cobra.Command{
		Use: "pre-stop URL", Short: "Wait while /stopz answers 503; the Helm chart's preStop hook", Hidden: true, Args: oneURL,
		Run: func(cmd *cobra.Command, args []string) { hook.run(cmd.Context(), args[0], cmd.OutOrStdout()) },
	}
	cmd.Flags().StringVar(&hook.service, "service", "", "stop waiting once this DNS name does not exist")
	return cmd
}

func (h preStopHook) run(ctx context.Context, stopURL string, stdout io.Writer) {
	for {
		status, err := h.probe(ctx, stopURL)
		if status != http.StatusServiceUnavailable || h.uninstalled(ctx) || scaledAway(ctx) {
			break
		}
		fmt.Fprintln(stdout, "waiting:", err)
		if !wait.Sleep(ctx, preStopPoll) {
			return
		}
	}
	wait.Sleep(ctx, preStopLinger)
}

// scaledAway reports whether the node will leave the cluster at SIGTERM, which waits for the quorum by itself.
func scaledAway(ctx context.Context) (away bool) {
	if pod, ok := statefulset.Current(); ok {
		away, _ = pod.ScaledAway(ctx) // the next round asks again
	}
	return away
}

// uninstalled is false after a DNS timeout or server failure.
func (h preStopHook) uninstalled(ctx context.Context) bool {
	if h.service == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	_, err := h.lookup(ctx, h.service)
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}
