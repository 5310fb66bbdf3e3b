#!/bin/bash
# Starts Kubernetes with one node on the lab's machine. The API server has a fixed token and the kubelet trusts everyone,
# which is acceptable only because nothing outside can reach them.
set -euo pipefail
mkdir -p /k8s /etc/cni/net.d ~/.kube
cd /k8s
start() { setsid "$@" &>"/var/log/$1.log" </dev/null & }

openssl genrsa -out accounts.key 2048
echo 'secret,admin,admin,system:masters' >tokens.csv
kubectl config set-cluster lab --server https://127.0.0.1:6443 --insecure-skip-tls-verify
kubectl config set-credentials admin --token secret
kubectl config set-context lab --cluster lab --user admin
kubectl config use-context lab
cat >/etc/cni/net.d/lab.conflist <<END
{"cniVersion": "1.0.0", "name": "lab", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}]}
END
# Docker has set this to DROP.
iptables -P FORWARD ACCEPT
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
# Other values of these two need CAP_SYS_RESOURCE.
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
imageGCHighThresholdPercent: 100
evictionHard: { nodefs.available: 0% }
resolvConf: ''
clusterDomain: cluster.local
clusterDNS: [10.77.0.1]
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
END

start etcd --data-dir etcd --unsafe-no-fsync
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir certs --token-auth-file tokens.csv --advertise-address 10.77.0.1 \
  --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer lab --service-account-key-file accounts.key \
  --service-account-signing-key-file accounts.key --kubelet-preferred-address-types InternalIP
until kubectl get --raw /readyz 2>/dev/null; do sleep 3; done
config=--kubeconfig=$HOME/.kube/config
start kube-controller-manager "$config" --leader-elect=false --service-account-private-key-file accounts.key
start kube-scheduler "$config" --leader-elect=false
start kube-proxy "$config" --conntrack-max-per-core 0 --oom-score-adj 0 --cluster-cidr 10.244.0.0/24
start kubelet "$config" --config kubelet.yaml --node-ip 10.77.0.1
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted

# A volume is not used again after its claim was deleted.
for n in {1..12}; do
  mkdir -p /volumes/$n
  cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: volume-$n }
spec:
  capacity: { storage: 50Gi }
  accessModes: [ReadWriteOnce]
  local: { path: /volumes/$n }
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] } }
END
done | kubectl create --filename -

# dnsmasq takes the place of CoreDNS, of which there is no package.
: >hosts
dnsmasq --no-resolv --no-hosts --local=/#/ --addn-hosts=/k8s/hosts --listen-address=10.77.0.1 --bind-interfaces --user=root --pid-file=/k8s/dns.pid
publish_names() {
  while sleep 2; do
    curl --silent --insecure --oauth2-bearer secret https://127.0.0.1:6443/{api/v1/services,apis/discovery.k8s.io/v1/endpointslices} |
      jq --raw-output '.items[] | .metadata as $meta | ".\($meta.namespace).svc.cluster.local" as $domain
        | if .spec then select(.spec.clusterIP != "None") | "\(.spec.clusterIP) \($meta.name)\($domain)"
          else .endpoints[]? | select(.hostname) | "\(.addresses[0]) \(.hostname).\($meta.labels["kubernetes.io/service-name"])\($domain)"
          end' >hosts.new || continue
    cmp --silent hosts.new hosts && continue
    cp hosts.new hosts
    kill -HUP "$(cat dns.pid)"
  done
}
publish_names &>/var/log/names.log </dev/null &
# Given several missing objects, kubectl fails at once.
for object in node/lab serviceaccount/default; do kubectl wait --for=create $object --timeout=10m; done
kubectl wait --for=condition=Ready node/lab --timeout=10m
