package deploy

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/cluster"
)

// startControlPlane runs Kubernetes without nodes on loopback, and points helm and kubectl at it.
func startControlPlane(t *testing.T) {
	m := newMachines(t, "control")
	spawn := func(program string, args ...string) {
		cluster.Spawn(t, cluster.Spec{Name: program, Path: program, Args: args, Dir: m.dir}, filepath.Join(m.dir, program+".log"))
	}
	etcd, peer := "http://"+m.addr("control", "2379"), "http://"+m.addr("control", "2380")
	spawn("etcd", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	key := cluster.NewCA(t).Issue(t, time.Now().Add(time.Hour))
	write(t, m.dir+"/tokens", clusterSecret+",admin,admin,system:masters\n")
	spawn("kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--secure-port="+m.port("control", "6443"),
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
		"--cert-dir=.", "--token-auth-file=tokens", "--service-account-issuer=test",
		"--service-account-key-file="+key.File, "--service-account-signing-key-file="+key.KeyFile)
	config := m.dir + "/kubeconfig"
	write(t, config, fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: test
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: %s}}]
contexts: [{name: test, context: {cluster: test, user: test, namespace: prod}}]`, m.addr("control", "6443"), clusterSecret))
	t.Setenv("KUBECONFIG", config)
	t.Setenv("KUBECACHEDIR", m.dir+"/cache")
	awaitCommand(t, "ok", "kubectl", "get", "--raw=/readyz")
	spawn("kube-controller-manager", "--kubeconfig="+config, "--secure-port=0", "--leader-elect=false",
		"--controllers=statefulset,serviceaccount,disruption,garbagecollector")
}

func TestChartInKubernetes(t *testing.T) {
	requireRelease(t, "helm", "etcd", "kubectl", "kube-apiserver", "kube-controller-manager")
	startControlPlane(t)
	run(t, "kubectl", "create", "namespace", "prod")
	run(t, "kubectl", "label", "namespace", "prod", "pod-security.kubernetes.io/enforce=restricted")
	get := func(object, path string) string { return run(t, "kubectl", "get", object, "-o=jsonpath={"+path+"}") }
	deploy := func(values string, pods int) (template string) {
		t.Helper()
		run(t, "helm", "upgrade", "--install", "coordd", chart, "--set", values)
		awaitCommand(t, fmt.Sprintf("pod/coordd-%d", pods-1), "kubectl", "get", "pods", "-o=name")
		return get("statefulset/coordd", ".spec.template")
	}

	installed := deploy("", 3)
	secret := get("secret/coordd", ".data")
	awaitCommand(t, "3", "kubectl", "get", "pdb/coordd", "-o=jsonpath={.status.expectedPods}")
	if scaled := deploy("replicaCount=5", 5); scaled != installed {
		t.Errorf("scaling changes the pod template from\n%s\nto\n%s", installed, scaled)
	}
	deploy("replicaCount=6,image.tag=next,groups=2,replicasPerGroup=3,zoneLabel=topology.kubernetes.io/zone,"+
		"tls.existingSecret=cert,backup.existingClaim=nfs,dns.enabled=true,resources.limits.memory=1Gi", 6)
	if image := get("pod/coordd-5", ".spec.containers[0].image"); image != "coordd:next" {
		t.Errorf("a new pod has the image %s", image)
	}
	if ports := get("service/coordd", ".spec.ports[*].name"); ports != "redis http dns dns-tcp" {
		t.Errorf("the Service has the ports %s", ports)
	}
	run(t, "helm", "rollback", "coordd", "1")

	run(t, "helm", "uninstall", "coordd")
	awaitCommand(t, "No resources found", "kubectl", "get", "pods")
	if claims := get("pvc", ".items[*].metadata.name"); len(strings.Fields(claims)) != 6 {
		t.Errorf("the volume claims after uninstalling are %s", claims)
	}
	if deploy("", 3) != installed || get("secret/coordd", ".data") != secret {
		t.Error("upgrading or reinstalling has changed the pod template or the Secret")
	}
	if deploy("auth.password=changed", 3) == installed {
		t.Error("a new password does not restart the pods")
	}
}
