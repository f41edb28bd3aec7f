#!/bin/bash
# Runs a one-node Kubernetes in the directory $1, which has images.tar, until it is killed. It lives in
# namespaces of its own, has no route out and pulls nothing. It needs root and cgroup v1.
set -eu
RUN=$1 NODE_IP=10.244.0.1
CONTROLLERS="cpu cpuacct cpuset devices freezer pids blkio" # not memory: all processes stay in the caller's memory cgroup
cd "$RUN"

if [ $$ != 1 ]; then
	for c in $CONTROLLERS; do mkdir -p "/sys/fs/cgroup/$c/coordd-test"; done
	for f in cpus mems; do cat /sys/fs/cgroup/cpuset/cpuset.$f >/sys/fs/cgroup/cpuset/coordd-test/cpuset.$f; done
	for c in $CONTROLLERS; do echo $$ >"/sys/fs/cgroup/$c/coordd-test/cgroup.procs"; done
	exec env -i PATH="$PATH" HOME="$RUN" unshare --net --mount --uts --ipc --cgroup --pid --fork --kill-child --mount-proc bash "$0" "$RUN"
fi

spawn() { "$@" >"log/$1.log" 2>&1 & }
await() { until "$@" >/dev/null 2>&1; do sleep 1; done; }

mkdir log cni etc var-log var-lib volumes
hostname node1
mount --bind "$RUN" "$RUN" && mount --make-rshared "$RUN" && cd "$RUN"
mount -t tmpfs tmpfs /run
mount --bind var-log /var/log
mount --bind var-lib /var/lib
echo "nameserver $NODE_IP" >etc/resolv.conf && mount --bind etc/resolv.conf /etc/resolv.conf
# The kubelet would change these for the whole machine. It gets files that already have its values.
for s in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
	f=etc/$(basename "${s%=*}") && echo "${s#*=}" >"$f" && mount --bind "$f" "/proc/sys/${s%=*}"
done
umount -R /sys && mount -t sysfs sysfs /sys && mount -t tmpfs tmpfs /sys/fs/cgroup
for c in $CONTROLLERS memory; do mkdir /sys/fs/cgroup/$c && mount -t cgroup -o $c cgroup /sys/fs/cgroup/$c; done
mount -o remount,bind,ro /sys/fs/cgroup/memory # the kubelet reads it

ip link set lo up
ip link add cni0 address 02:00:00:00:00:01 type bridge && ip addr add $NODE_IP/24 dev cni0 && ip link set cni0 up
ip route add 10.96.0.0/24 dev cni0
cat >cni/10-bridge.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true,
 "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "routes": [{"dst": "10.96.0.0/24"}]}}]}
END

cat >etc/containerd.toml <<END
version = 2
root = "$RUN/containerd"
[plugins."io.containerd.internal.v1.opt"]
path = "$RUN/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:1"
restrict_oom_score_adj = true # lowering it needs CAP_SYS_RESOURCE
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "$RUN/cni"
END
unshare --mount --propagation unchanged sh -c "umount /sys/fs/cgroup/memory && exec containerd --config etc/containerd.toml" >log/containerd.log 2>&1 &

openssl genrsa -out etc/sa.key 2048 2>/dev/null
openssl rand -hex 16 >etc/token && echo "$(cat etc/token),admin,admin,system:masters" >etc/tokens
cat >kubeconfig <<END
{"apiVersion": "v1", "kind": "Config", "current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
 "clusters": [{"name": "c", "cluster": {"server": "https://$NODE_IP:6443", "certificate-authority": "$RUN/etc/apiserver.crt"}}],
 "users": [{"name": "u", "user": {"token": "$(cat etc/token)"}}]}
END
export KUBECONFIG=$RUN/kubeconfig
spawn etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380
spawn kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=$NODE_IP --advertise-address=$NODE_IP --cert-dir=etc --token-auth-file=etc/tokens \
	--service-cluster-ip-range=10.96.0.0/24 --service-account-issuer=test --service-account-key-file=etc/sa.key --service-account-signing-key-file=etc/sa.key \
	--kubelet-preferred-address-types=InternalIP --authorization-mode=RBAC
await ctr version
ctr -n k8s.io images import "$RUN/images.tar"
await kubectl get --raw=/readyz
spawn kube-controller-manager --kubeconfig=kubeconfig --secure-port=0 --leader-elect=false --root-ca-file=etc/apiserver.crt \
	--service-account-private-key-file=etc/sa.key --flex-volume-plugin-dir="$RUN/flex"
spawn kube-scheduler --kubeconfig=kubeconfig --secure-port=0 --leader-elect=false
spawn kube-proxy --kubeconfig=kubeconfig --cluster-cidr=10.244.0.0/24 --masquerade-all --conntrack-max-per-core=0 \
	--conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0 --oom-score-adj=0
cat >etc/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $NODE_IP
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: 0
failSwapOn: false
protectKernelDefaults: true
clusterDNS: [$NODE_IP]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: $RUN/flex
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 1Mi, nodefs.available: 1Mi, imagefs.available: 1Mi}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
END
spawn kubelet --config=etc/kubelet.yaml --kubeconfig=kubeconfig --root-dir="$RUN/kubelet" --cert-dir=etc/kubelet --node-ip=$NODE_IP
echo "cluster.local {
  bind $NODE_IP
  kubernetes {
    kubeconfig $RUN/kubeconfig c
  }
}" >Corefile
spawn coredns

for i in $(seq 40); do # empty volumes, each used once
	mkdir volumes/$i
	echo "---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: v$i}, spec: {capacity: {storage: 8Gi}, accessModes: [ReadWriteOnce], local: {path: $RUN/volumes/$i},
 nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node1]}]}]}}}}"
done | sed '1i # volumes' | kubectl create --validate=false -f - >/dev/null
await kubectl wait --for=condition=Ready node/node1
await kubectl get serviceaccount default
touch ready
wait
