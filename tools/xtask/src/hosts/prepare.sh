# The first part of booting a test host: its cgroup and its files. It runs in a mount namespace of
# its own, so its mounts end with the host.
# Arguments: the image's layers, the host's folder, its cgroup; then those of the second part.
set -eu
layers=$1
folder=$2
cgroup=$3
shift 3
name=$(basename "$folder")
tree=$folder/tree

mkdir -p "$cgroup" "$folder/upper" "$folder/work" "$tree"
echo $$ >"$cgroup/cgroup.procs"
mount -t overlay overlay -o "lowerdir=$layers,upperdir=$folder/upper,workdir=$folder/work" "$tree"

echo "$name" >"$tree/etc/hostname"
echo "127.0.1.1 $name" >>"$tree/etc/hosts"
install -m 600 "$folder/../host_key" "$tree/etc/ssh/ssh_host_ed25519_key"
install -m 644 "$folder/../user_key.pub" "$tree/etc/ssh/authorized_keys"
echo 'AuthorizedKeysFile /etc/ssh/authorized_keys' >"$tree/etc/ssh/sshd_config.d/test-host.conf"
chroot "$tree" useradd --create-home deploy
echo 'deploy ALL=(ALL) NOPASSWD: ALL' >"$tree/etc/sudoers.d/deploy"
