#!/bin/bash
# Starts Docker on the lab's machine, and creates stand-ins for the images that a registry would provide.
set -euo pipefail

# The machine has no network, so the Dockerfile's apt-get must find everything installed.
rm -f /etc/apt/sources.list /etc/apt/sources.list.d/* /etc/resolv.conf /etc/hosts /etc/containerd/config.toml
echo 'nameserver 10.77.0.1' >/etc/resolv.conf
printf '127.0.0.1 localhost\n10.77.0.1 lab\n' >/etc/hosts
cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:latest"
# Lowering the score needs CAP_SYS_RESOURCE, which root may lack in a container.
restrict_oom_score_adj = true
cni.bin_dir = "/usr/lib/cni"
END

setsid containerd &>/var/log/containerd.log </dev/null &
until [ -S /run/containerd/containerd.sock ]; do sleep 1; done
setsid dockerd --containerd /run/containerd/containerd.sock &>/var/log/dockerd.log </dev/null &
until docker info &>/dev/null; do sleep 1; done

# Arguments: the tag, a program of this machine, and further options of `docker import`.
import_program() {
  ldd "$2" | grep -o '/\S*' | tar --create --dereference --files-from - "$2" 2>/dev/null | docker import "${@:3}" - "$1"
}
import_program pause /usr/bin/sleep --change 'ENTRYPOINT ["/usr/bin/sleep", "infinity"]'
import_program "$(grep -o 'prom/prometheus:.*' deploy/compose/monitoring.yaml)" /usr/bin/prometheus \
  --change 'ENTRYPOINT ["/usr/bin/prometheus", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]'

# The base image is this machine without its servers.
tar --create --directory / --one-file-system \
  --exclude=./{opt,root/*,var/lib/docker,var/lib/containerd,usr/libexec/docker,usr/lib/cni} \
  --exclude='./usr/*bin/'{docker,containerd,ctr,prom}'*' . |
  docker import --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' - node:26-slim
