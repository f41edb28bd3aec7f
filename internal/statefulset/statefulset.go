// Package statefulset tells a pod of the Helm chart how many pods there should be. Kubernetes stops
// a pod in the same way for a restart and for a scale-down, so only its API can tell them apart.
package statefulset

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	credentials    = "/var/run/secrets/kubernetes.io/serviceaccount/"
	requestTimeout = 5 * time.Second
)

// Pod is the pod in which this process runs.
type Pod struct {
	UID string

	set     string
	ordinal int
}

// Current reports false outside the chart, or if that has no access to the API.
func Current() (_ Pod, ok bool) {
	p := Pod{UID: os.Getenv("POD_UID"), set: os.Getenv("STATEFULSET_NAME")}
	ordinal, err := strconv.Atoi(strings.TrimPrefix(os.Getenv("POD_NAME"), p.set+"-"))
	p.ordinal = ordinal
	return p, p.set != "" && err == nil
}

// Replicas returns the StatefulSet's desired number of pods.
func (p Pod) Replicas(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	namespace, errNamespace := os.ReadFile(credentials + "namespace")
	token, errToken := os.ReadFile(credentials + "token")
	ca, errCA := os.ReadFile(credentials + "ca.crt")
	url := fmt.Sprintf("https://%s/apis/apps/v1/namespaces/%s/statefulsets/%s/scale",
		net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")), namespace, p.set)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil) // #nosec G704 -- the kubelet sets the address
	if err = errors.Join(errNamespace, errToken, errCA, err); err != nil {
		return 0, err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	response, err := (&http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("GET %s: %s", url, response.Status)
	}
	var scale struct{ Spec struct{ Replicas int } }
	err = json.NewDecoder(response.Body).Decode(&scale)
	return scale.Spec.Replicas, err
}

// ScaledAway reports whether the StatefulSet goes on without this pod. Scaling to 0 only stops the cluster.
func (p Pod) ScaledAway(ctx context.Context) (bool, error) {
	replicas, err := p.Replicas(ctx)
	return err == nil && replicas > 0 && p.ordinal >= replicas, err
}
