#!/bin/sh
# Collects diagnostics, without secrets or orders, into a new folder and prints its path.
# Arguments: the data directory, the time from which the journal is wanted.
set -eu
data=$1
since=$2
folder=$(mktemp -d -p /var/tmp)

# A command that fails is part of the diagnosis.
save() {
    file=$folder/$1
    shift
    timeout 60 "$@" >"$file" 2>&1 </dev/null || echo "exit status $?" >>"$file"
}

save package.txt dpkg-query --show gavel
save gavel.toml cat /etc/gavel/gavel.toml
save fix.toml cat /etc/gavel/fix.toml
save unit.txt systemctl cat gavel
save service.txt systemctl status gavel
save journal.txt journalctl -u gavel -u gavel-xdp -u gavel-fix --since "$since" \
    --output short-iso-precise
save kernel.txt journalctl --dmesg --since "$since"
save cluster.json gavel cluster status "$data" --json
save status.json gavel status --json --admin "$data" \
    --token-file /etc/gavel/metrics.token --ca /etc/gavel/ca.crt
save flight-recorder.txt gavel node postmortem "$data"
save tuning.txt gavel-tune report --config /etc/gavel/gavel.toml
save files.txt ls -lR "$data" /etc/gavel
save disks.txt df -hT
save system.txt cat /proc/version /proc/cmdline /proc/meminfo /proc/interrupts
save cpus.txt lscpu
save network.txt ip -s address
save clock.txt chronyc -n tracking
echo "$folder"
