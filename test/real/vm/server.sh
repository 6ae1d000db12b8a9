#!/usr/bin/env bash
# Writes the disk, the kernel and root's ssh key for the servers of the private cluster into the current directory.
# They run Debian 12, the oldest that the guide allows. An emulator is slow, so they start as little as they can.
set -euo pipefail

packages=(linux-image-cloud-amd64 tiny-initramfs systemd-sysv udev dbus kmod iproute2 procps openssh-server ufw)
mmdebstrap --variant=apt --include="${packages[*]}" bookworm root.tar
ssh-keygen -q -t ed25519 -N '' -C test -f key

fakeroot bash -eu <<'END'
mkdir root
tar -C root --numeric-owner --exclude='./dev/*' -xf root.tar
cd root
write() { mkdir -p "${1%/*}" && printf '%s\n' "${@:2}" >"$1"; }
units=etc/systemd/system

rm -r {etc,usr/lib}/systemd/system/{multi-user,timers}.target.wants usr/lib/systemd/system-generators/*
rm usr/lib/systemd/system/modprobe@.service usr/lib/udev/rules.d/*
find {etc,usr/lib}/systemd/system/sysinit.target.wants -type l \
	! -name 'systemd-journald.*' ! -name 'systemd-journal-flush.*' ! -name 'systemd-tmpfiles-setup.*' ! -name 'systemd-udevd.*' -delete
write $units/multi-user.target.d/test.conf [Unit] 'Wants=dbus.service systemd-networkd.service ssh.service ufw.service shell.service'

# The test talks to this shell, which works without a network.
write $units/shell.service [Unit] 'After=ssh.service dbus.service' [Service] \
	"ExecStart=bash -c 'modprobe virtio_console; until exec <>/dev/vport*p1; do sleep 1; done; exec >&0 2>&0; echo ready; exec bash'"

# The kernel's command line sets the host name, which selects the address. Without a carrier, there is no address.
rm -f etc/hostname etc/resolv.conf
touch etc/resolv.conf
write etc/hosts '127.0.0.1 localhost'
for n in 1 2 3 4; do
	write etc/systemd/network/$n.network [Match] Name=eth0 Host=server$n [Network] Address=10.0.0.$n/24 LinkLocalAddressing=no
done
write $units/systemd-udevd.service.d/test.conf [Service] 'ExecStartPost=+modprobe -a virtio_pci virtio_net'
write $units/network-online.target.d/test.conf [Unit] Wants=systemd-networkd-wait-online.service
write $units/systemd-networkd-wait-online.service.d/test.conf [Service] ExecStart= \
	'ExecStart=/lib/systemd/systemd-networkd-wait-online --timeout=15' # instead of two minutes

# Each new server makes its own host key.
key=/etc/ssh/ssh_host_ed25519_key
rm etc/ssh/ssh_host_*
install -D -m 600 ../key.pub root/.ssh/authorized_keys
write etc/ssh/sshd_config.d/test.conf "HostKey $key" 'UsePAM no'
write $units/ssh.service.d/test.conf [Service] ExecStartPre= \
	"ExecStartPre=sh -c 'test -s $key || ssh-keygen -q -t ed25519 -N \"\" -f $key'"

# ufw starts half as many programs without IPv6, and fewer still without a log.
sed -i 's/^IPV6=.*/IPV6=no/' etc/default/ufw
sed -i 's/^LOGLEVEL=.*/LOGLEVEL=off/' etc/ufw/ufw.conf

cd ..
cp root/boot/vmlinuz-* kernel
mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 -d root disk 8G
END
rm -rf root root.tar key.pub
