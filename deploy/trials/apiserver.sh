#!/bin/bash
# Runs the commands of docs/run/kubernetes.md against a real control plane that enforces the restricted Pod Security profile.
# There is no kubelet, so pods are admitted but stay pending; pods.sh runs them. Run it in a new network and PID namespace.
#
#   apiserver.sh DIR
set -eEuo pipefail
dir=$1
cd "$(dirname "$0")/../.."
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND"; tail -n 5 "$dir"/*.log' ERR
step() { printf '== %s\n' "$*"; }
kubectl() { env -i PATH="$PATH" HOME="$dir" kubectl --kubeconfig "$dir/kubeconfig" "$@"; }
helm() { env -i PATH="$PATH" HOME="$dir" helm --kubeconfig "$dir/kubeconfig" "$@"; }
eventually() {
  for _ in $(seq 120); do
    if "$@" >/dev/null 2>&1; then return; fi
    sleep 1
  done
  "$@"
}
page() { # page TEXT: runs the page's first command that contains the text
  local line
  line=$(sed -nE 's/^ +(\$ )?((helm|kubectl) .*)/\2/p' docs/run/kubernetes.md | grep -F -m 1 -- "$1")
  eval "$line"
}
rejected() { # rejected TEXT COMMAND
  local output
  if output=$("${@:2}" 2>&1); then return 1; fi
  grep -F -- "$1" <<<"$output"
}
upgrade() { helm upgrade orders deploy/helm/millrace --reuse-values "$@"; }
finish_restore() { kubectl patch pod orders-millrace-restore --subresource status --type merge -p "{\"status\": {\"phase\": \"$1\"}}"; }
secrets() { kubectl get secret orders-millrace -o 'jsonpath={.data}'; }

step 'the control plane starts'
ip link set lo up
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=trial -addext subjectAltName=IP:127.0.0.1 -keyout "$dir/key" -out "$dir/cert" 2>"$dir/openssl.log"
echo 'trial,admin,1,system:masters' >"$dir/tokens"
cat >"$dir/kubeconfig" <<END
apiVersion: v1
kind: Config
clusters: [{name: trial, cluster: {server: "https://127.0.0.1:16443", certificate-authority: cert}}]
users: [{name: trial, user: {token: trial}}]
contexts: [{name: trial, context: {cluster: trial, user: trial, namespace: shop}}]
current-context: trial
END
etcd=http://127.0.0.1:12379
etcd --data-dir "$dir/etcd" --listen-client-urls $etcd --advertise-client-urls $etcd --listen-peer-urls http://127.0.0.1:12380 2>"$dir/etcd.log" &
kube-apiserver --etcd-servers $etcd --bind-address 127.0.0.1 --secure-port 16443 --advertise-address 127.0.0.1 \
  --endpoint-reconciler-type none --service-cluster-ip-range 10.98.0.0/24 --token-auth-file "$dir/tokens" \
  --tls-cert-file "$dir/cert" --tls-private-key-file "$dir/key" --service-account-issuer trial \
  --service-account-key-file "$dir/key" --service-account-signing-key-file "$dir/key" 2>"$dir/apiserver.log" &
eventually kubectl get --raw /readyz
kube-controller-manager --kubeconfig "$dir/kubeconfig" --secure-port 0 --leader-elect=false \
  --controllers statefulset,serviceaccount,garbagecollector,pvc-protection 2>"$dir/controllers.log" &
kubectl create namespace shop
kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted
eventually kubectl get serviceaccount default
rejected 'violates PodSecurity' kubectl run unrestricted --image millrace

step 'install, scale up and scale down'
page 'helm install'
eventually kubectl get pod orders-millrace-{0,1,2}
upgrade --set replicas=5,sentinel.enabled=true
eventually kubectl get pod orders-millrace-{3,4}
generated=$(secrets)
upgrade --set replicas=3

step 'a larger size for future volumes'
kubectl delete statefulset orders-millrace --cascade=orphan
upgrade --set storage.size=30Gi

step 'one volume is lost'
page 'delete pvc data-orders-millrace-1'
page 'delete pod orders-millrace-1'
eventually kubectl get pod/orders-millrace-1 pvc/data-orders-millrace-1

step 'most volumes are lost'
rejected 'stop the nodes' page 'restore.claims={'
page 'kubectl scale'
page 'kubectl wait'
rejected 'needs new volumes' upgrade --set restore.enabled=true,restore.from=-
rejected 'needs a source' upgrade --set restore.enabled=true,storage.generation=2
page 'restore.claims={'
filled=$(kubectl get pvc data2-orders-millrace-0 -o 'jsonpath={.metadata.uid}')
finish_restore Failed
rejected 'has not succeeded' page restore.enabled=false

step 'the recovery has failed, so a backup is restored'
kubectl delete pod orders-millrace-restore
page restore.from=-
finish_restore Succeeded
page restore.enabled=false
eventually kubectl get pod/orders-millrace-{0,1,2} pvc/data2-orders-millrace-{0,1,2} pvc/data-orders-millrace-{0,2}
[ "$(kubectl get pvc data2-orders-millrace-0 -o 'jsonpath={.metadata.uid}{.metadata.deletionTimestamp}')" = "$filled" ]
[ "$(secrets)" = "$generated" ]
page --ignore-not-found

step 'an upgrade cannot return to the old volumes by mistake'
rejected Forbidden upgrade --set storage.generation=1
echo ALL PASSED
