#!/bin/bash
# Runs the Docker commands of the manual, and the nodes of compose.yaml, in podman. Run it in a new network, PID and mount namespace.
# No container has a network, so clients enter its namespace and use loopback.
#
#   image.sh DIR    DIR/stage has the files of the Dockerfile's build stage, and DIR/n1.env to n3.env the variables of compose.yaml
set -eEuo pipefail
dir=$1
cd "$(dirname "$0")/../.."
step() { printf '== %s\n' "$*"; }

# The engine's state is private, so the machine's own containers and volumes are out of reach.
mount -t tmpfs none /run
mount -t tmpfs none /dev/shm
mount --mkdir -t tmpfs none /var/lib/containers
podman() { command podman --root "$dir/storage" --storage-driver vfs --runtime runc --cgroup-manager cgroupfs --events-backend none "$@"; }
logs() { for name in $(podman ps --all --format '{{.Names}}'); do podman logs --names --tail 10 "$name"; done; }
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND" >&2; [ $BASH_SUBSHELL != 0 ] || logs' ERR
trap 'podman pod rm --all --force --time 0 >/dev/null; podman rm --all --force --time 0 >/dev/null' EXIT

# podman's default limits can exceed those of the machine, and it needs systemd to schedule health checks.
# It leaves a file named oom in the working directory if the container runs out of memory.
run() (
  cd "$dir"
  podman run --pull never --ulimit nofile=4096:4096 --ulimit nproc=1024:1024 --no-healthcheck "$@"
)

# docker runs a command of the manual without a registry, and without publishing ports.
docker() {
  local args=()
  case $1 in
    build) podman build --format docker --pull-never --layers=false --quiet --build-context "build=$dir/stage" "${@:2}" ;;
    run)
      shift
      while [ $# != 0 ]; do
        if [ "$1" = -p ]; then shift; else args+=("$1"); fi
        shift
      done
      run --network none "${args[@]}"
      ;;
    *) podman "$@" ;;
  esac
}

# manual runs the command of install.md that begins with the arguments, in a session or in a sentence.
manual() {
  local command
  command=$(grep -oP "(^    \\$ |\`)\\K$*[^\`]*" docs/start/install.md)
  eval "${command//monday.backup/$dir/monday.backup}"
}

state() { podman inspect --type container --format "{{.State.$2}}" "$1"; } # state CONTAINER FIELD
connect() { client_pid=$(state "$1" Pid); }                                # connect CONTAINER: selects the network of redis-cli
redis-cli() { nsenter --target "$client_pid" --net redis-cli -e --no-auth-warning "$@"; }

# healthcheck CONTAINER runs the image's health command, as an engine does.
healthcheck() {
  local test
  mapfile -t test < <(podman image inspect --format '{{join .HealthCheck.Test "\n"}}' millrace)
  [ "${test[0]}" = CMD ] && podman exec "$1" "${test[@]:1}"
}

# await CONTAINER COMMAND... polls until the command succeeds. It fails if the container exits.
await() {
  local deadline=$((SECONDS + 300))
  until "${@:2}" >/dev/null 2>&1; do
    [ "$(state "$1" Running)" = true ]
    ((SECONDS < deadline))
    sleep 0.2
  done
}

ready() { # ready CONTAINER
  await "$1" podman exec "$1" /millrace health
  healthcheck "$1"
}

step 'the commands of the manual start a node'
manual docker build
manual docker run -d
ready millrace
connect millrace
manual redis-cli -a
export REDISCLI_AUTH=secret
jobs=$(redis-cli XRANGE jobs - +)
[[ $jobs == *mail ]]
podman image inspect --format 'size of the image: {{.Size}}' millrace

step 'subcommands find the node and its password, and can write temporary files'
manual docker exec millrace /millrace health
backup=$dir/monday.backup
manual docker exec millrace /millrace backup
redis-cli DEL jobs
podman exec --interactive millrace /millrace import --from - <"$backup"
[ "$(redis-cli XRANGE jobs - +)" = "$jobs" ]

has_jobs() {
  ready millrace
  connect millrace
  [ "$(redis-cli XRANGE jobs - +)" = "$jobs" ]
}

step 'a restart keeps the data'
podman restart millrace
has_jobs

step 'stop is a clean shutdown, and a new container finds the data in the volume'
docker stop -t 60 millrace
[ "$(state millrace ExitCode)" = 0 ]
podman rm --volumes millrace
manual docker run -d
has_jobs

step 'the health command fails while the node is frozen, and the node starts after a kill'
podman kill --signal STOP millrace
if healthcheck millrace; then false; fi
podman kill millrace
podman wait millrace
podman start millrace
has_jobs
podman rm --force millrace

step 'a backup is restored into an empty volume'
podman volume rm millrace
manual docker run --rm
manual docker run -d
has_jobs
podman rm --force millrace

step 'without a password, the log explains how to admit clients'
run --detach --name open --network none millrace
ready open
podman logs open 2>&1 | grep -F 'set MILLRACE_REQUIREPASS, or MILLRACE_PROTECTED_MODE=no'
podman rm --force --volumes open

# limited NAME OPTION... starts a node with little memory, and with the restrictions of the chart's pods.
limit=$((256 << 20))
limited() {
  run --detach --name "$1" --network none --env MILLRACE_REQUIREPASS=secret --memory $limit --memory-swap $limit \
    --read-only --read-only-tmpfs=false --cap-drop ALL --security-opt no-new-privileges "${@:2}" millrace
  ready "$1"
  connect "$1"
}
entries=$((4 * limit / 4000))
head -c $((entries * 3000)) /dev/urandom | base64 -w 4000 >"$dir/values"

step 'the memory limit is enforced: it kills a node without maxmemory'
limited unbounded --env MILLRACE_MAXMEMORY=0
if awk '{ print "SET", NR, $0 }' "$dir/values" | redis-cli --pipe; then
  echo 'this machine does not enforce the limit, so the next step would prove nothing' >&2
  false
fi
[ "$(podman wait unbounded)" = 137 ]
podman rm --volumes unbounded

has_values() {
  awk -v n=$entries 'BEGIN { for (i = 1; i <= n; i += 1000) print "XRANGE events", i, i + 999 }' | redis-cli | awk 'NR % 3 == 0' | cmp - "$dir/values"
}

step 'a stream grows to four times the memory limit'
limited small
redis-cli INFO memory | grep -F maxmemory_human:192.00M
awk '{ print "XADD events", NR "-0", "value", $0 }' "$dir/values" | redis-cli --pipe 2>&1 | uniq -c | tail
has_values
podman restart --time 60 small
ready small
connect small
has_values
podman rm --force --volumes small

# The nodes share the pod's loopback interface, so each listens only on the address of its name.
compose_node() {
  local ports
  mapfile -t ports < <(sed -n "s/^\(MILLRACE_.*_ADDR\)=:/--env=\1=$1:/p" "$dir/$1.env")
  run --detach --name "$1" --pod compose --env-file "$dir/$1.env" --env "MILLRACE_ADDR=$1:6379" "${ports[@]}" \
    --no-hosts --volume "$dir/hosts:/etc/hosts:ro" --volume "$1:/data" millrace
}
tolerates_any_failure() { [ "$(podman exec n1 /millrace cluster status | grep -c 'writes continue')" = 3 ]; }
names_a_master() { redis-cli -h 127.0.0.12 -p 26379 SENTINEL get-master-addr-by-name mymaster | paste -sd : | grep -x 'n[123]:6379'; }

step 'three nodes with the variables of compose.yaml form a cluster'
printf '127.0.0.1%d n%d\n' 1 1 2 2 3 3 >"$dir/hosts"
podman pod create --name compose --network none --no-hosts
compose_node n1
await n1 healthcheck n1 # a node that waits for the others is alive
for name in n2 n3; do compose_node $name; done
for name in n1 n2 n3; do ready $name; done
connect n3
export REDISCLI_AUTH=secret
await n1 tolerates_any_failure
await n2 names_a_master
redis-cli -h 127.0.0.11 XADD jobs 1-0 task mail

step 'the cluster accepts writes without a node, which then catches up'
podman stop --time 60 n1
[ "$(state n1 ExitCode)" = 0 ]
redis-cli -h 127.0.0.12 XADD jobs 2-0 task mail
podman start n1
ready n1
[ "$(redis-cli -h 127.0.0.11 XLEN jobs)" = 2 ]

step 'new containers find the cluster in the volumes, as after compose down and up'
podman rm --force --time 60 n1 n2 n3
for name in n1 n2 n3; do compose_node $name; done
for name in n1 n2 n3; do ready $name; done
connect n3
[ "$(redis-cli -h 127.0.0.13 XLEN jobs)" = 2 ]
echo ALL PASSED
