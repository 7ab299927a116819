#!/bin/bash
# Runs the nodes of the chart as Kubernetes does: each in a network of its own, with an address that changes at every start
# and a name that stays. Run it in a new network and mount namespace.
#
#   pods.sh DIR     DIR has the image and the pod specifications; see container.sh
set -eEuo pipefail
folder=$1 container=$(dirname "$0")/container.sh
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"; tail -n 5 "$folder"/*.log' ERR
step() { printf '== %s\n' "$*"; }

# The network: a switch, and a name server that knows the running pods.
mount -t tmpfs none /run
printf 'nameserver 10.99.0.1\nsearch shop.svc\n' >"$folder/image/etc/resolv.conf"
ip link set lo up
ip link add switch type bridge
ip addr add 10.99.0.1/16 dev switch
ip link set switch up
mkdir "$folder/names"
dnsmasq --no-daemon --no-resolv --no-hosts --hostsdir="$folder/names" --local-ttl=0 --listen-address=10.99.0.1 --bind-interfaces --user=root >"$folder/dns" 2>&1 &
dns=$!

declare -A node addr spec
last=1
start() { # start POD SPEC
  local pod=$1 name
  spec[$pod]=$2
  name=orders-millrace-$pod
  last=$((last + 1))
  addr[$pod]=10.99.0.$last
  ip netns add "$name"
  ip link add "v$last" type veth peer name eth0 netns "$name"
  ip link set "v$last" master switch up
  ip -n "$name" link set lo up
  ip -n "$name" link set eth0 up
  ip -n "$name" addr add "${addr[$pod]}/16" dev eth0
  echo "${addr[$pod]} $name.orders-millrace-nodes.shop.svc" >"$folder/names/$name.$last"
  ip netns exec "$name" "$container" "$folder" "$2" "$name" serve 2>>"$folder/$pod.log" &
  node[$pod]=$!
}
stop() { # stop POD SIGNAL
  kill "-$2" "${node[$1]}"
  wait "${node[$1]}" 2>/dev/null || [ "$2" = KILL ]
  unplug "$1"
}
unplug() { # unplug POD
  ip netns del "orders-millrace-$1"
  rm "$folder/names/orders-millrace-$1".*
  kill -HUP $dns
}
at() { # at POD COMMAND: kubectl exec
  ip netns exec "orders-millrace-$1" "$container" "$folder" "${spec[$1]}" "orders-millrace-$1" "${@:2}"
}
restore() { unshare --mount "$container" "$folder" "$1" orders-millrace-restore; }
cli() { redis-cli -e -h "${addr[1]}" -p 6400 "$@"; }
ready() {
  local pod
  for pod in "$@"; do
    for _ in $(seq 300); do
      if at "$pod" health >/dev/null 2>&1; then continue 2; fi
      sleep 0.2
    done
    at "$pod" health
  done
}
nodes() { # nodes COUNT: waits until that many vote, and prints their ids
  for _ in $(seq 300); do
    ids=$(at 0 cluster status | awk '$2 == "up" && $5 == "yes" { sub(/[*]/, "", $1); print $1 }' | sort | paste -sd ' ')
    if [ "$(wc -w <<<"$ids")" = "$1" ]; then echo "$ids"; return; fi
    sleep 0.2
  done
  at 0 cluster status >&2
  return 1
}
roll() { # roll SPEC: a rolling update of the first three pods
  for pod in 2 1 0; do
    stop $pod TERM
    start $pod "$1"
    ready $pod
    sleep 2
  done
}
export REDISCLI_AUTH=secret

step 'three pods become one cluster'
for pod in 0 1 2; do start $pod three; done
ready 0 1 2
first=$(nodes 3)

# A producer appends through one pod after the other, and writes a line for each acknowledged entry.
(
  while [ ! -e "$folder/enough" ]; do
    while read -r ip _; do
      if timeout 2 redis-cli -h "$ip" -p 6400 XADD jobs '*' n 1 </dev/null 2>/dev/null | grep -q '^[0-9]*-[0-9]*$'; then echo; fi
    done < <(cat "$folder"/names/* 2>/dev/null)
  done >"$folder/added"
) &
producer=$!

step 'rolling updates rotate the secret: each pod gets a new address, and is still the same node'
roll rotate1
roll rotate2
[ "$(nodes 3)" = "$first" ]

step 'all pods are killed, and start with new addresses'
for pod in 0 1 2; do stop $pod KILL; done
for pod in 0 1 2; do start $pod rotate2; done
ready 0 1 2
[ "$(nodes 3)" = "$first" ]

step 'growth to five'
for pod in 4 3; do start $pod five; done
roll five
five=$(nodes 5)
for id in $first; do grep -q "$id" <<<"$five"; done

step 'the first pod loses its volume, and joins as a new node'
lost=$(at 0 cluster status --output json | awk -F'"' '$2 == "id" { id = $4 } $2 == "cluster_addr" && $4 ~ /-0\./ { print id }' | head -n 1)
stop 0 KILL
rm -r "${folder:?}/volumes/data-orders-millrace-0"
start 0 five
ready 0
at 0 cluster remove "$lost"
nodes 5 >/dev/null

touch "$folder/enough"
wait $producer
added=$(wc -l <"$folder/added") there=$(cli XLEN jobs)
echo "$added entries were acknowledged, $there are there"
[ "$added" -gt 100 ]
[ "$there" -ge "$added" ]

step 'a pod imports a backup with cold entries, which needs temporary files'
cli ACL SETUSER ann on '>hers' '~*' +@read
cli XQ.TOPIC events
cli XADD events '*' n 1
cli XGROUP CREATE jobs crew 0
cli XREADGROUP GROUP crew ann COUNT 1 STREAMS jobs '>'
cli CONFIG SET backup-keep 17
cli DEBUG PACK
contents() { printf '%s\n' 'ACL GETUSER ann' 'XRANGE events - +' 'XRANGE jobs - +' 'XPENDING jobs crew' | cli; }
before=$(contents)
at 0 backup --to - >"$folder/last.backup"
cli DEL jobs
at 0 import --from - --match jobs <"$folder/last.backup"
[ "$(contents)" = "$before" ]

verify() { # verify SPEC: starts the restored cluster
  for pod in 0 1 2; do start $pod "$1"; done
  ready 0 1 2
  nodes 3
  [ "$(contents)" = "$before" ]
}

step 'most volumes are lost'
for pod in 4 3 1 0 2; do stop $pod KILL; done
rm -r "${folder:?}"/volumes/data-orders-millrace-[0134]
restore recover
verify recovered
cli CONFIG GET backup-keep | grep -x 17

step 'all volumes are lost, and the first upload of the backup is interrupted'
for pod in 2 1 0; do stop $pod KILL; done
rm -r "${folder:?}"/volumes/*
if head -c -20 "$folder/last.backup" | restore restore; then false; fi
for pod in 0 1 2; do start $pod restored; done
timeout 60 tail --pid "${node[0]}" -f /dev/null
grep 'no cluster to join' "$folder/0.log"
for pod in 2 1; do stop $pod KILL; done
unplug 0
restore restore <"$folder/last.backup"
verify restored
for pod in 2 1 0; do stop $pod TERM; done
echo ALL PASSED
