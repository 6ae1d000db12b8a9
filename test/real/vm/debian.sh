#!/usr/bin/env bash
# Writes the disk and the kernel of the guest into the current directory.
# An emulator is slow, so the guest boots without an initrd and udev, and starts as little as it can.
set -euo pipefail

packages=(
	linux-image-cloud-amd64 tiny-initramfs systemd-sysv dbus kmod iproute2 procps curl ca-certificates sudo
	docker.io docker-cli docker-compose
	containernetworking-plugins busybox-static # for Kubernetes, whose containerd comes with Docker
)
mmdebstrap --variant=apt --include="${packages[*]}" trixie root.tar

# The test talks to this shell.
cat >shell.service <<'END'
[Unit]
Wants=multi-user.target dbus.service
After=multi-user.target
[Service]
Environment=HOME=/root
WorkingDirectory=/root
ExecStart=bash -c 'modprobe -a virtio_console virtio_net virtio_blk; until exec <>/dev/vport*p1; do sleep 1; done; exec >&0 2>&0; echo ready; exec bash'
END

fakeroot bash -eu <<'END'
mkdir root
tar -C root --numeric-owner --exclude='./dev/*' -xf root.tar
install -m 644 shell.service root/etc/systemd/system/
echo guest >root/etc/hostname
echo '127.0.0.1 localhost guest' >root/etc/hosts
rm -f root/etc/resolv.conf && touch root/etc/resolv.conf
rm -r root/{etc,usr/lib}/systemd/system/{multi-user,timers}.target.wants root/usr/lib/systemd/system-generators/*
rm root/usr/lib/systemd/system/modprobe@.service
find root/usr/lib/systemd/system/sysinit.target.wants -type l ! -name systemd-journald.service ! -name systemd-tmpfiles-setup.service -delete
cp root/boot/vmlinuz-* kernel
mkfs.ext4 -q -d root disk 8G
END
rm -rf root root.tar shell.service
