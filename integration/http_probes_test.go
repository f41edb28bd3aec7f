package integration

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

func enableHTTPPort(t *testing.T, n *cluster.Node) (addr string) {
	addr = fmt.Sprint("127.0.0.1:", cluster.FreePorts(t, 1))
	n.Args = append(n.Args, "--http-addr", addr)
	return addr
}

// fetchPage fails unless the response has the status and contains the text.
func fetchPage(cfg *tls.Config, url string, status int, text string) (string, error) {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}
	res, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil && (res.StatusCode != status || !strings.Contains(string(body), text)) {
		err = fmt.Errorf("got %d %.300q, want %d with %q", res.StatusCode, body, status, text)
	}
	return string(body), err
}

func awaitHTTPPage(t *testing.T, cfg *tls.Config, url string, status int, text string) (page string) {
	t.Helper()
	cluster.Poll(t, time.Minute, url, func() (err error) {
		page, err = fetchPage(cfg, url, status, text)
		return err
	})
	return page
}

func TestHTTPSProbesFromBootstrapOn(t *testing.T) {
	t.Parallel()
	ca, next, end := cluster.NewCA(t), cluster.NewCA(t), time.Now().Add(time.Hour)
	cert := ca.Issue(t, end)
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Nodes: 2})
	n := c.Nodes[0]
	base, anonymous := "https://"+enableHTTPPort(t, n), ca.Client(t)
	n.Args = append(n.Args, "--http-tls", "yes", "--pprof", "yes", "--tls-cert-file", cert.File, "--tls-key-file", cert.KeyFile, "--tls-ca-cert-file", ca.File)
	n.Start(t)
	awaitHTTPPage(t, anonymous, base+"/livez", 200, "ok")
	awaitHTTPPage(t, anonymous, base+"/readyz", 503, "bootstrap")
	awaitHTTPPage(t, anonymous, base+"/", 503, "starting")
	awaitHTTPPage(t, anonymous, base+"/metrics", 200, "coordd_serving 0")

	c.Nodes[1].Start(t)
	awaitHTTPPage(t, anonymous, base+"/readyz", 200, "ok")
	awaitHTTPPage(t, anonymous, base+"/debug/pprof/", 403, "client certificate")
	awaitHTTPPage(t, ca.Client(t, ca.Issue(t, end)), base+"/debug/pprof/", 200, "heap")

	next.Renew(t, cert, end)
	n.Do(t, "CONFIG", "SET", "tls-ca-cert-file", next.File)
	awaitHTTPPage(t, next.Client(t), base+"/livez", 200, "ok")
}
