#!/usr/bin/env bash
# Boots a test machine: boot.sh FOLDER NAME. machines.ts runs this as process 1 of new namespaces.
#
# The machine sees this system's /usr and /etc through overlays, and keeps its changes in FOLDER.
# Its systemd knows only the units below, and cannot write to the kernel's settings.
set -euo pipefail
folder=$1
root=$folder/root
[ $$ -eq 1 ] || { echo "boot.sh must be process 1 of its own namespaces" >&2; exit 2; }

mkdir -p "$root"/{dev,proc,sys,run,tmp,root,home,opt,var/{tmp,log,cache/apt/archives/partial}}
chmod 1777 "$root"/{tmp,var/tmp}
mount --bind "$root" "$root"
cd "$root"
for path in usr etc var/lib/dpkg var/lib/prometheus; do
  mkdir -p "$path" "$folder"/{upper,work}/"$path"
  chown --reference="/$path" "$folder/upper/$path"
  mount -t overlay overlay "$path" \
    -o "lowerdir=/$path,upperdir=$folder/upper/$path,workdir=$folder/work/$path"
done

if [ ! -e bin ]; then
  for link in bin sbin lib lib64; do ln -s "usr/$link" "$link"; done
  rm -rf etc/systemd/system etc/{fstab,hosts,hostname,resolv.conf,machine-id} usr/lib/systemd/system{,-generators}
  mkdir etc/systemd/system usr/lib/systemd/system
  cp /usr/lib/systemd/system/{systemd-journald.{service,socket},nftables.service,prometheus.service} \
    usr/lib/systemd/system
  for target in sysinit basic; do printf '[Unit]\n' >"usr/lib/systemd/system/$target.target"; done
  printf '[Unit]\nWants=sysinit.target systemd-journald.service\n' >usr/lib/systemd/system/multi-user.target
  printf '[Journal]\nAudit=\nReadKMsg=no\n' >etc/systemd/journald.conf
  echo '127.0.0.1 localhost' >etc/hosts
  echo "$2" >etc/hostname
  systemd-id128 new >etc/machine-id
fi

mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom; do cp -a "/dev/$device" dev; done
ln -s /proc/self/fd dev/fd
mkdir dev/{pts,shm}
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup

pivot_root . home
umount --lazy /home
mount --make-rshared /
exec env -i container=test setpriv --bounding-set -sys_time,-sys_module,-sys_boot,-sys_rawio,-syslog \
  /usr/lib/systemd/systemd --unit=multi-user.target
