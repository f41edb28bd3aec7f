package deploy

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"go.yaml.in/yaml/v3"

	"coordd/internal/testing/testrig/cluster"
	"coordd/server/standalone"
)

const chart = "deploy/helm/coordd"

// object has the fields that the tests use, of any kind of Kubernetes object.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		ServiceName string `yaml:"serviceName"`
		Affinity    string `yaml:"sessionAffinity"`
		Ports       []servicePort
		Template    struct {
			Metadata struct{ Annotations map[string]string }
			Spec     struct{ Containers []container }
		}
	}
}

type servicePort struct {
	Port     string
	Target   string `yaml:"targetPort"`
	Protocol string
}

type container struct {
	Image string
	Args  []string
	Ports []struct {
		Name     string
		Number   string `yaml:"containerPort"`
		Protocol string
	}
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Lifecycle struct {
		PreStop struct{ Exec struct{ Command []string } } `yaml:"preStop"`
	}
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
}

type probe struct {
	Get struct{ Path, Port, Scheme string } `yaml:"httpGet"`
}

// release is a rendered chart.
type release struct {
	container
	annotations  map[string]string // of the pods
	env          []string          // from the ConfigMap
	service      string            // the DNS name for clients
	servicePorts []servicePort
	affinity     string                       // of that Service
	hosts        []string                     // of the first three pods
	volumes      map[string]map[string]string // file contents, by volume and file name
}

func render(t *testing.T, values string) release {
	run(t, "helm", "lint", "--strict", chart, "--set", values)
	manifests := run(t, "helm", "template", "shop", chart, "--namespace", "prod", "--set", values, "--set-literal", "auth.password="+password)
	r := release{volumes: map[string]map[string]string{"auth": {}}}
	for decoder := yaml.NewDecoder(strings.NewReader(manifests)); ; {
		var o object
		err := decoder.Decode(&o)
		if errors.Is(err, io.EOF) {
			return r
		}
		must(t, err)
		switch o.Kind {
		case "Secret":
			for name, encoded := range o.Data {
				content, err := base64.StdEncoding.DecodeString(encoded)
				must(t, err)
				r.volumes["auth"][name] = string(content)
			}
		case "Service":
			if !strings.HasSuffix(o.Metadata.Name, "-headless") {
				r.service, r.servicePorts = o.Metadata.Name+".prod.svc.cluster.local", o.Spec.Ports
				r.affinity = o.Spec.Affinity
			}
		case "ConfigMap":
			for name, value := range o.Data {
				r.env = append(r.env, name+"="+value)
			}
		case "StatefulSet":
			r.container, r.annotations = o.Spec.Template.Spec.Containers[0], o.Spec.Template.Metadata.Annotations
			for i := range 3 {
				r.hosts = append(r.hosts, fmt.Sprintf("%s-%d.%s.prod.svc.cluster.local", o.Metadata.Name, i, o.Spec.ServiceName))
			}
		}
	}
}

func (r release) startPod(m *machines, host, binary string) *cluster.Process {
	for _, mount := range r.Mounts {
		for name, content := range r.volumes[mount.Name] {
			write(m.t, filepath.Join(m.root(host), mount.Path, name), content)
		}
	}
	pod, _, _ := strings.Cut(host, ".")
	var args []string
	for _, arg := range r.Args {
		args = append(args, strings.ReplaceAll(arg, "$(POD_NAME)", pod))
	}
	return m.start(host, binary, args, append(imageEnv(m.t), r.env...))
}

// startPreStop runs a pod's preStop hook, with an address in place of the Service's name.
func (r release) startPreStop(m *machines, host, binary string) *cluster.Process {
	command := r.Lifecycle.PreStop.Exec.Command
	if command[0] != "coordd" || command[3] != "--service="+r.service+"." {
		m.t.Fatalf("the preStop hook is %q", command)
	}
	args := []string{command[1], m.localize(host, command[2]), "--service=127.0.0.1"}
	return cluster.Spawn(m.t, cluster.Spec{Name: "preStop", Path: binary, Args: args}, filepath.Join(m.t.TempDir(), "log"))
}

func (r release) url(m *machines, host string, p probe) string {
	for _, port := range r.Ports {
		if port.Name == p.Get.Port {
			return p.Get.Scheme + "://" + m.addr(host, port.Number) + p.Get.Path
		}
	}
	m.t.Fatalf("the container has no port %q", p.Get.Port)
	return ""
}

func TestChartBootstrapsAndRepairs(t *testing.T) {
	requireTool(t, "helm")
	t.Parallel()
	r := render(t, "")
	if want := "coordd:" + standalone.Version(); r.Image != want {
		t.Errorf("the image is %s, want %s", r.Image, want)
	}
	m, binary, first := newMachines(t, r.hosts...), build(t), r.hosts[0]
	pod := r.startPod(m, first, binary)
	requireHealthy(t, http.DefaultClient, r.url(m, first, r.Liveness))
	for _, host := range r.hosts[1:] {
		r.startPod(m, host, binary)
	}
	m.requireCluster(r.hosts)
	m.expect(first, "OK", "SET", "old", "kept")

	pod.Kill()
	hook := r.startPreStop(m, r.hosts[2], binary)
	hook.AwaitOutput(t, "do not stop")
	must(t, os.RemoveAll(m.root(first)))
	r.startPod(m, first, binary)
	requireHealthy(t, http.DefaultClient, r.url(m, first, r.Readiness))
	m.expect(first, "kept", "GET", "old")
	m.requireCluster(r.hosts)
	if code, err := hook.ExitCode(time.Minute); code != 0 || err != nil {
		t.Errorf("the preStop hook in a healthy cluster: exit status %d, %v", code, err)
	}
}

func TestChartRestartsPodsOnlyWhenNeeded(t *testing.T) {
	requireTool(t, "helm")
	t.Parallel()
	podTemplate := func(values string) string {
		set := run(t, "helm", "template", chart, "--show-only", "templates/statefulset.yaml", "--set", "auth.existingSecret=own,"+values)
		_, template, _ := strings.Cut(set, "\n  template:\n")
		return template
	}
	if before, after := podTemplate("replicaCount=3,groups=2"), podTemplate("replicaCount=5,groups=4"); before == "" || before != after {
		t.Errorf("scaling changes the pod template from\n%s\nto\n%s", before, after)
	}

	r := render(t, "podAnnotations.team=a")
	encoded := func(key string) string { return base64.StdEncoding.EncodeToString([]byte(r.volumes["auth"][key])) }
	sum := sha256.Sum256(fmt.Appendf(nil, "cluster-secret: %s\npassword: %s", encoded("cluster-secret"), encoded("password")))
	if want := map[string]string{"team": "a", "checksum/auth": fmt.Sprintf("%x", sum)}; !maps.Equal(r.annotations, want) {
		t.Errorf("the pods' annotations are %v, want %v", r.annotations, want)
	}
}

func TestChartScalesUp(t *testing.T) {
	requireTool(t, "helm")
	t.Parallel()
	one, three := render(t, "replicaCount=1"), render(t, "replicaCount=3")
	three.volumes = one.volumes // an upgrade looks the Secret up
	m, binary := newMachines(t, three.hosts...), build(t)
	one.startPod(m, m.hosts[0], binary)
	m.requireCluster(m.hosts[:1])
	for _, host := range m.hosts[1:] {
		three.startPod(m, host, binary)
	}
	m.requireCluster(m.hosts)
}

func TestChartOptions(t *testing.T) {
	requireTool(t, "helm")
	t.Parallel()
	r := render(t, "replicaCount=1,groups=2,tls.existingSecret=cert,backup.existingClaim=nfs,backup.interval=1s,"+
		"podMonitor.enabled=true,podMonitor.labels.team=a,extraArgs={--maxmemory=1gb},dns.enabled=true,dns.prefix=pool:")
	listen := slices.Index(r.Args, "--dns-addr=0.0.0.0:8653")
	if ports := fmt.Sprint(r.Ports, r.servicePorts); listen < 0 || !strings.Contains(ports, "{dns 8653 UDP} {dns-tcp 8653 TCP}") || !strings.Contains(ports, "{53 dns UDP} {53 dns-tcp TCP}") {
		t.Fatalf("no DNS port in %s and %s", r.Args, ports)
	}
	r.Args[listen] = "--dns-addr=0.0.0.0:0" // cluster.FreePorts occupies the UDP ports that it hands out
	ca := cluster.NewCA(t)
	cert := ca.Issue(t, time.Now().Add(time.Hour))
	r.volumes["tls"] = map[string]string{"tls.crt": read(t, cert.File), "tls.key": read(t, cert.KeyFile)}
	host := r.hosts[0]
	m := newMachines(t, host)
	r.startPod(m, host, build(t))
	requireHealthy(t, &http.Client{Transport: &http.Transport{TLSClientConfig: ca.Client(t)}}, r.url(m, host, r.Readiness))
	c, err := cluster.DialTLS(m.addr(host, "6379"), ca.Client(t))
	must(t, err)
	defer c.Close()
	if reply, err := c.Do("AUTH", password); reply.Str != "OK" {
		t.Errorf("AUTH over TLS: %q, %v", reply.Str, err)
	}
	_, err = c.Do("SADD", "pool:web", "10.0.0.1")
	must(t, err)
	setting, err := c.Do("CONFIG", "GET", "dns-addr")
	must(t, err)
	if reply, err := dns.Exchange(new(dns.Msg).SetQuestion("web.coordd.", dns.TypeA), setting.Elems[1].Str); err != nil || len(reply.Answer) != 1 {
		t.Errorf("DNS: %v, %v", reply, err)
	}
	cluster.Poll(t, time.Minute, "a scheduled backup", func() error {
		if files, err := os.ReadDir(m.root(host) + "/backups"); len(files) == 0 {
			return fmt.Errorf("no files: %v", err)
		}
		return nil
	})
}

func TestChartForOneAddress(t *testing.T) {
	requireTool(t, "helm")
	t.Parallel()
	plain, one := render(t, ""), render(t, "oneAddress=true")
	for _, flag := range []string{"--report-role=master", "--cluster-enabled=no"} {
		if slices.Contains(plain.Args, flag) || !slices.Contains(one.Args, flag) {
			t.Errorf("%s must come with oneAddress only: %q, %q", flag, plain.Args, one.Args)
		}
	}
	if path := one.Readiness.Get.Path; path != "/readyz" {
		t.Errorf("the Service chooses its pods by %s", path)
	}
	if plain.affinity != "ClientIP" || one.affinity != "ClientIP" {
		t.Errorf("the Service spreads a client's connections: its affinity is %q, and %q with oneAddress", plain.affinity, one.affinity)
	}
}

func TestChartOpensTheSentinelPort(t *testing.T) {
	requireTool(t, "helm")
	t.Parallel()
	if plain := render(t, ""); strings.Contains(fmt.Sprint(plain.Args, plain.Ports, plain.servicePorts), "sentinel") {
		t.Errorf("it is open by default: %q", plain.Args)
	}
	r := render(t, "replicaCount=1,sentinel=true")
	if ports := fmt.Sprint(r.Ports, r.servicePorts); !strings.Contains(ports, "{sentinel 26379 }") || !strings.Contains(ports, "{26379 sentinel }") {
		t.Errorf("no Sentinel port in %s", ports)
	}
	if !slices.Contains(r.Args, "--sentinel-port=26379") {
		t.Errorf("no Sentinel port in %q", r.Args)
	}
}

func TestChartRejectsBadValues(t *testing.T) {
	requireTool(t, "helm")
	for name, value := range map[string]string{"replicaCount": "0", "groups": "many", "selfrepair": "false", "dns": "true"} {
		out, err := exec.Command("helm", "template", "../../"+chart, "--set", name+"="+value).CombinedOutput()
		if err == nil || !strings.Contains(string(out), name) {
			t.Errorf("%s=%s: got %v, want an error that names it\n%s", name, value, err, out)
		}
	}
}

func TestChartAllowsManyNodesWithPlacement(t *testing.T) {
	requireTool(t, "helm")
	if env := render(t, "replicaCount=20,replicasPerGroup=3").env; !slices.Contains(env, "COORDD_BOOTSTRAP_EXPECT=9") {
		t.Errorf("the environment is %s", env)
	}
	for _, values := range []string{"replicaCount=10", "replicaCount=10,replicasPerGroup=3,selfRepair=false"} {
		out, err := exec.Command("helm", "template", "../../"+chart, "--set", values).CombinedOutput()
		if !strings.Contains(string(out), "above 9") {
			t.Errorf("%s: got %v, want a refusal\n%s", values, err, out)
		}
	}
}
