# What an emulated server has beyond the base image: GRUB, udev, and QEMU itself, whose igb card
# Debian 12 has only in its backports. Runs inside the image. Argument: a Debian mirror.
set -eu
echo "deb $1 bookworm main
deb $1 bookworm-backports main" >/etc/apt/sources.list.d/building.list
apt-get update -q
apt-get install -q -y --no-install-recommends \
    udev kmod initramfs-tools grub2-common grub-pc-bin e2fsprogs xz-utils zstd
apt-get install -q -y --no-install-recommends -t bookworm-backports qemu-system-x86
rm /etc/apt/sources.list.d/building.list
apt-get clean
apt-get update -q

mkdir -p /boot/grub /var/lib/log-disk
grub-mkimage --format=i386-pc --prefix='(hd0)/boot/grub' --output=/boot/grub/core.img \
    biosdisk ext2 linux normal serial terminal echo test search gzio loadenv
cp -r /usr/lib/grub/i386-pc /boot/grub/
cat >/etc/default/grub <<'GRUB'
GRUB_TIMEOUT=0
GRUB_TERMINAL=serial
GRUB_SERIAL_COMMAND="serial --unit=0"
GRUB_DISABLE_LINUX_UUID=true
GRUB_CMDLINE_LINUX="console=ttyS0 net.ifnames=0 mitigations=off tsc=reliable no_timer_check"
GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX iomem=relaxed"
GRUB
echo '/dev/vda / ext4 defaults 0 0
LABEL=log /var/lib/log-disk ext4 x-systemd.device-timeout=600 0 0' >/etc/fstab
echo 'MODULES=list' >/etc/initramfs-tools/conf.d/server.conf
printf '%s\n' virtio_pci virtio_blk ext4 >>/etc/initramfs-tools/modules
systemctl enable systemd-networkd
systemctl mask serial-getty@ttyS0.service getty-static.service
