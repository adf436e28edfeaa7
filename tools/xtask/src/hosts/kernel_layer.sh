# The kernel of one of Debian's suites. Runs inside the image. Arguments: a Debian mirror, the
# suite. Its packages are only unpacked, because they may depend on more than Debian 12 has.
set -eu
cd "$(mktemp -d)"
mkdir -p lists/partial
echo "deb $1 $2 main" >sources.list
own="-o Dir::Etc::SourceList=$PWD/sources.list -o Dir::State::Lists=$PWD/lists"
apt-get $own update -q
apt-get $own download -q $(apt-cache $own depends --recurse --important linux-image-amd64 |
    grep -E '^linux-(image|modules|binary|base)-[0-9].*amd64$')
for package in *.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar --extract --keep-directory-symlink --directory=/
done
rm -r "$PWD"
cd /

version=$(ls /lib/modules)
[ -e "/boot/vmlinuz-$version" ] || cp "/lib/modules/$version/vmlinuz" "/boot/vmlinuz-$version"
[ -e "/boot/config-$version" ] || cp "/lib/modules/$version/config" "/boot/config-$version"
depmod "$version"
mkinitramfs -o "/boot/initrd.img-$version" "$version"
# update-grub needs the server's own disks, so the first boot has this file instead.
. /etc/default/grub
echo "linux /boot/vmlinuz-$version root=/dev/vda ro $GRUB_CMDLINE_LINUX
initrd /boot/initrd.img-$version
boot" >/boot/grub/grub.cfg
