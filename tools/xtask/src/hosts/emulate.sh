# The second part of booting a test host, as an emulated server with a kernel of its own. GRUB reads
# the kernel's command line from the root disk, so a reboot works as on real hardware.
# Arguments: the host's address, the network namespace of its tap; then QEMU's own.
address=$1
namespace=$2
shift 2

printf '[Match]\nName=eth0\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n' "$address" \
    >"$tree/etc/systemd/network/eth0.network"
mkfs.ext4 -q -d "$tree" "$folder/root.img" 4G
mkfs.ext4 -q -L log -E lazy_itable_init=0,lazy_journal_init=0 "$folder/log.img" 2G

for shared in /dev /proc /sys; do
    mount --rbind "$shared" "$tree$shared"
done
mount --bind "$folder" "$tree/mnt"
exec nsenter --net="/run/netns/$namespace" chroot "$tree" qemu-system-x86_64 \
    -nodefaults -display none -machine q35 -accel tcg,thread=multi -cpu Nehalem \
    -kernel /boot/grub/core.img -serial file:/mnt/console.log -pidfile /mnt/qemu.pid \
    -drive file=/mnt/root.img,if=none,id=root,format=raw,cache=unsafe \
    -device virtio-blk-pci,drive=root,bus=pcie.0,bootindex=1 \
    -drive file=/mnt/log.img,if=none,id=log,format=raw,cache=unsafe \
    -netdev "tap,id=card,ifname=$name,script=no,downscript=no" \
    "$@"
