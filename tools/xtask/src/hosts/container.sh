# The second part of booting a test host, as a container.
# Arguments: the cgroup2 mount, the host's network namespace.
hierarchy=$1
namespace=$2

# On a machine with cgroup v1, the host's systemd sees only the v2 hierarchy.
[ "$hierarchy" = /sys/fs/cgroup ] || mount --bind "$hierarchy" /sys/fs/cgroup
# Hosts of two groups have the same names, under which systemd-nspawn keeps its files.
mkdir -p /run/systemd/nspawn
mount -t tmpfs tmpfs /run/systemd/nspawn

# /sys and /proc/sys are read-only in the host, and it cannot set the clock. It may attach XDP
# programs to the interfaces of its own network namespace, and lock their memory.
exec systemd-nspawn --boot --quiet --register=no --keep-unit --console=passive \
    --directory="$tree" --machine="$name" --network-namespace-path="/run/netns/$namespace" \
    --resolv-conf=off --timezone=off --link-journal=no \
    --drop-capability=CAP_SYS_TIME --capability=CAP_BPF,CAP_NET_ADMIN,CAP_IPC_LOCK \
    --system-call-filter='@memlock bpf'
