# Boots one test host. Runs in a mount namespace of its own, so its mounts end with the host.
# Arguments: the image, the host's folder, its cgroup, the cgroup2 mount, its network namespace.
set -eu
image=$1
folder=$2
cgroup=$3
hierarchy=$4
namespace=$5
name=$(basename "$folder")
tree=$folder/tree

mkdir -p "$cgroup" "$folder/upper" "$folder/work" "$tree"
echo $$ >"$cgroup/cgroup.procs"
# On a machine with cgroup v1, the host's systemd sees only the v2 hierarchy.
[ "$hierarchy" = /sys/fs/cgroup ] || mount --bind "$hierarchy" /sys/fs/cgroup
# Hosts of two groups have the same names, under which systemd-nspawn keeps its files.
mkdir -p /run/systemd/nspawn
mount -t tmpfs tmpfs /run/systemd/nspawn
mount -t overlay overlay -o "lowerdir=$image,upperdir=$folder/upper,workdir=$folder/work" "$tree"

echo "$name" >"$tree/etc/hostname"
echo "127.0.1.1 $name" >>"$tree/etc/hosts"
install -m 600 "$folder/../host_key" "$tree/etc/ssh/ssh_host_ed25519_key"
install -m 644 "$folder/../user_key.pub" "$tree/etc/ssh/authorized_keys"
echo 'AuthorizedKeysFile /etc/ssh/authorized_keys' >"$tree/etc/ssh/sshd_config.d/test-host.conf"
chroot "$tree" useradd --create-home deploy
echo 'deploy ALL=(ALL) NOPASSWD: ALL' >"$tree/etc/sudoers.d/deploy"

# /sys and /proc/sys are read-only in the host, and it cannot set the clock. It may attach XDP
# programs to the interfaces of its own network namespace, and lock their memory.
exec systemd-nspawn --boot --quiet --register=no --keep-unit --console=passive \
    --directory="$tree" --machine="$name" --network-namespace-path="/run/netns/$namespace" \
    --resolv-conf=off --timezone=off --link-journal=no \
    --drop-capability=CAP_SYS_TIME --capability=CAP_BPF,CAP_NET_ADMIN,CAP_IPC_LOCK \
    --system-call-filter='@memlock bpf'
