#!/bin/bash
# Installs the packages as an operator does, then kills, freezes, misconfigures, upgrades and removes the node. The first
# failure ends the trial. Run it in the directory of the packages.
set -eEuo pipefail
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"; systemctl status --no-pager -l millrace || true; journalctl -u millrace -n 20 --no-pager' ERR
step() { printf '== %s\n' "$*"; }
not() { if "$@"; then return 1; fi; }
is() { [ "$1" = "$2" ] || { echo "is $1, should be $2"; return 1; }; }
cli() { redis-cli "$@"; }
up() { # waits until the node has that many entries
  for _ in $(seq 300); do
    [ "$(cli XLEN jobs 2>/dev/null)" = "$1" ] && return
    sleep 0.2
  done
  echo "entries: $(cli XLEN jobs)"; return 1
}

packages=$PWD
work=$(mktemp -d)

# page runs the commands of a section of docs/start/install.md.
page() {
  local commands command
  mapfile -t commands < <(awk -v title="## $1" '/^## / { here = index($0, title) == 1 } here && sub(/^    \$ /, "")' /install.md |
    sed 's/^sudo //; s/dnf install/rpm -i --nodeps/')
  [ ${#commands[@]} -gt 1 ]
  for command in "${commands[@]}"; do
    echo "\$ $command"
    case $command in
    './millrace serve') $command 2>/dev/null & ;;
    *) eval "$command" ;;
    esac
  done
}
export DEBIAN_FRONTEND=noninteractive SYSTEMD_PAGER=
cp -r "$packages"/. "$work"
cd "$work"

step 'a new user: from the archive to the first entry'
began=$(date +%s%N)
page 'Any Linux'
until cli XADD jobs '*' task mail 2>/dev/null; do sleep 0.05; done
echo "took $((($(date +%s%N) - began) / 1000000)) ms"
kill %1
wait %1
cd "$work"

step 'a new user: from the package to the first entry'
began=$(date +%s%N)
page 'Debian and Ubuntu'
echo "took $((($(date +%s%N) - began) / 1000000)) ms"
millrace version | grep 'commit [0-9a-f]* of 20'
man millrace-serve | grep -- --snapshot-log-bytes
[ -e /usr/share/doc/millrace/docs/start/install.md ]
[ -e /usr/share/doc/millrace/messaging/README.md ]
systemctl is-enabled millrace
is "$(stat -c %U:%G /var/lib/millrace /etc/millrace/millrace.yaml | paste -sd ' ')" 'millrace:millrace root:millrace'
ps -o user= -C millrace
systemd-analyze verify /usr/lib/systemd/system/millrace.service
systemd-analyze security --no-pager millrace | tail -1
systemctl show -p StatusText millrace

step 'killed: systemd restarts it, and its data is there'
pkill -9 -x millrace; up 1

step 'frozen: the watchdog restarts it'
old=$(systemctl show -p MainPID --value millrace)
pkill -STOP -x millrace
for _ in $(seq 60); do [ "$(systemctl show -p MainPID --value millrace)" = "$old" ] || break; sleep 1; done
up 1
[ "$(systemctl show -p MainPID --value millrace)" != "$old" ]

step 'a wrong setting: it ends, says why, and is not restarted'
echo 'fsynk: no' >>/etc/millrace/millrace.yaml
not systemctl restart millrace
is "$(systemctl show -p ExecMainStatus --value millrace)" 64
is "$(systemctl is-active millrace || true)" failed
journalctl -u millrace -n 3 --no-pager -o cat
sed -i '$d' /etc/millrace/millrace.yaml
echo 'maxclients: 500' >>/etc/millrace/millrace.yaml
systemctl start millrace; up 1

step 'CONFIG REWRITE: it writes its own file'
is "$(cli CONFIG SET maxclients 400)" OK
is "$(cli CONFIG REWRITE)" OK
grep '^maxclients: "400"$' /etc/millrace/millrace.yaml
systemctl restart millrace; up 1

step 'an upgrade: it runs the new program, with the same data and settings'
old=$(systemctl show -p MainPID --value millrace)
dpkg-deb -R "$packages"/millrace_*.deb "$work/next"
sed -i 's/^Version: .*/Version: 99.0/' "$work/next/DEBIAN/control"
dpkg-deb -b "$work/next" "$work/next.deb" >/dev/null
dpkg -i "$work/next.deb"
up 1
[ "$(systemctl show -p MainPID --value millrace)" != "$old" ]
is "$(cli CONFIG GET maxclients | tail -1)" 400

step 'removed, purged, and back: the data stays'
dpkg -r millrace
not pgrep -x millrace
dpkg -P millrace
[ -d /var/lib/millrace/log ]
[ ! -e /etc/millrace/millrace.yaml ]
dpkg -i "$packages"/millrace_*.deb; up 1

step 'stopped'
systemctl stop millrace
is "$(systemctl show -p Result --value millrace)" success
dpkg -r millrace

step 'the rpm package'
systemctl unmask millrace # the deb package has left it masked
page 'Fedora, RHEL and SUSE'
up 2
rpm -e --nodeps millrace
not pgrep -x millrace
[ -d /var/lib/millrace/log ]
echo ALL PASSED
