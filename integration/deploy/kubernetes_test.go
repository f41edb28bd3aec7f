package deploy

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

func TestChartInKubernetes(t *testing.T) {
	requireRelease(t, "helm", "etcd", "kubectl", "kubelet", "coredns", "containerd", "podman", "nsenter", "redis-cli")
	requireRoot(t)
	k := startKubernetes(t)
	scale := func(values string, members int) func() {
		return func() {
			k.run(upgrade(chart, values)...)
			k.awaitMembers(members)
		}
	}

	k.run(upgrade(k.oldChart, "image.tag=old,rbac=false")...)
	k.awaitMembers(3)
	if out, err := k.try(upgrade(chart, "replicaCount=1")...); err == nil || !strings.Contains(out, "coordd cluster remove") {
		t.Fatalf("scaling down pods that cannot leave: %v: %s", err, out)
	}
	k.underWriter("upgrade", scale("replicaCount=3", 3))
	k.underWriter("delete a pod", func() {
		k.kubectl("delete pod coordd-1")
		k.awaitMembers(3)
	})
	k.underWriter("delete a volume", func() {
		k.kubectl("delete pvc data-coordd-0 --wait=false")
		k.kubectl("delete pod coordd-0")
		k.awaitMembers(3)
	})
	k.underWriter("3 to 5", scale("replicaCount=5", 5))
	k.underWriter("5 to 3, with a rollout", scale("replicaCount=3,podAnnotations.restart=now", 3))
	k.underWriter("3 to 1", scale("replicaCount=1,podAnnotations.restart=now", 1))
	k.underWriter("1 to 3, on the volumes of removed members", scale("replicaCount=3,podAnnotations.restart=now", 3))
	k.underWriter("rollback to 1", func() {
		k.run("helm", "rollback", "coordd")
		k.awaitMembers(1)
	})

	secret := k.kubectl("get secret/coordd -o=jsonpath={.data}")
	k.run("helm", "uninstall", "coordd")
	k.kubectl("wait --for=delete pod --all --timeout=2m")
	repairPod := regexp.MustCompile(`(?s)<<EOF\n(.*?coordd-repair.*?)\n +EOF`).FindStringSubmatch(read(t, "../../docs/operations/DEPLOYMENT.md"))[1]
	manifest := t.TempDir() + "/repair.yaml"
	write(t, manifest, repairPod)
	k.kubectl("apply --dry-run=server -f " + manifest)
	scale("replicaCount=1", 1)()
	redis := k.redis()
	cluster.Poll(t, time.Minute, "the new Service reaches the pod", func() error {
		if reply := redis("PING"); reply != "PONG" {
			return fmt.Errorf("got %q", reply)
		}
		return nil
	})
	if reply := redis("EXISTS", "upgrade"); reply != "1" {
		t.Errorf("reinstalling has lost the data: EXISTS returns %q", reply)
	}
	if k.kubectl("get secret/coordd -o=jsonpath={.data}") != secret {
		t.Error("reinstalling has changed the Secret")
	}

	// Only three of five pods fit. They serve TLS.
	ca := cluster.NewCA(t)
	cert := ca.Issue(t, time.Now().Add(time.Hour))
	k.kubectl("create secret generic cert --from-file=tls.crt=" + cert.File + " --from-file=tls.key=" + cert.KeyFile + " --from-file=ca.crt=" + ca.File)
	k.kubectl("create quota three --hard=pods=3")
	k.reinstall("tls.existingSecret=cert,replicaCount=5")
	k.await("waiting for the nodes in the join list", "kubectl", "logs", "coordd-0")
	k.run(upgrade(chart, "tls.existingSecret=cert,replicaCount=3")...)
	k.awaitMembers(3, "--tls", "--cacert=/etc/coordd/tls/ca.crt")
}
