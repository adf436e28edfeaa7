# Builds the base image of the test hosts: a minimal Debian 12 with systemd, ssh and Python.
# Arguments: the image's folder, a Debian mirror.
set -eu
image=$1
mirror=$2

system=systemd,systemd-sysv,dbus,openssh-server,sudo,python3,python3-apt
tools=apt-utils,iproute2,procps,curl,libfaketime
debootstrap --variant=minbase --include="$system,$tools" bookworm "$image" "$mirror"

# The hosts have no route out. What the playbooks install comes from a repository in the image.
cp /etc/hosts "$image/etc/hosts"
chroot "$image" sh -eu <<'INSIDE'
apt-get clean
apt-get update -q
apt-get install -q -y --download-only --no-install-recommends \
    chrony ethtool prometheus prometheus-alertmanager prometheus-node-exporter
mkdir /srv/packages
cd /srv/packages
mv /var/cache/apt/archives/*.deb .
apt-ftparchive packages . >Packages
echo 'deb [trusted=yes] file:/srv/packages ./' >/etc/apt/sources.list
apt-get update -q

echo '127.0.0.1 localhost' >/etc/hosts
: >/etc/resolv.conf
: >/etc/machine-id
rm -f /etc/hostname /etc/ssh/ssh_host_* /var/lib/dbus/machine-id
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/test-host
# The hosts share the machine's kernel and disk: nothing in them may configure or trim either.
systemctl mask systemd-sysctl.service systemd-binfmt.service systemd-pstore.service fstrim.timer \
    e2scrub_all.timer e2scrub_reap.service apt-daily.timer apt-daily-upgrade.timer \
    console-getty.service
INSIDE
