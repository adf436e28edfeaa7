# Builds a layer on top of the base image, as the upper folder of an overlay.
# Arguments: the layer's folder, the layers below, a script to run inside; then the script's own.
set -eu
layer=$1
below=$2
script=$3
shift 3
tree=$layer.tree

mkdir -p "$layer" "$layer.work" "$tree"
mount -t overlay overlay -o "lowerdir=$below,upperdir=$layer,workdir=$layer.work" "$tree"
for shared in /dev /proc /etc/hosts /etc/resolv.conf; do
    mount --rbind "$shared" "$tree$shared"
done
chroot "$tree" env DEBIAN_FRONTEND=noninteractive TMPDIR=/tmp sh -c "$script" layer "$@"
