# shellcheck shell=bash
# Runs in an empty folder and in namespaces of its own, with which all its processes end.
set -euo pipefail
[ $$ = 1 ] || { echo "Only ChartUpgradeTests may run this." >&2; exit 2; }
trap '[ $? = 0 ] || tail -n 15 ./*.log >&2' EXIT
trap 'exit 1' TERM
broker=$CHECKOUT/src/FlyMQ.Server/bin/Release/net11.0/flymq cli=$CHECKOUT/src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli
export HOME=$PWD TMPDIR=$PWD KUBECONFIG=$PWD/kubeconfig KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT=6443 no_proxy='*'

eventually() { for _ in {1..360}; do "$@" 2> attempt.log && return; sleep 0.5; done; echo "In vain: $*" >&2; return 1; }
api() { curl -sSf --cacert account/ca.crt -H 'Authorization: Bearer admin' "https://127.0.0.1:6443/api/v1/namespaces/default/$1" "${@:2}"; }
pods() { api 'pods?labelSelector=app.kubernetes.io/name=flymq' | jq -r ".items[] | $1"; }
ready() { [ "$(pods '.status.conditions[]? | select(.type == "Ready").status' | grep -c True)" = "$1" ]; }
flymq-cli() { "$cli" --url=http://127.0.0.10:8080 "$@"; }

start_kubernetes() {
  ip link set lo up
  echo '127.0.0.1 localhost' > hosts
  for node in 0 1 2 3; do echo "127.0.0.1$node flymq-$node.flymq-nodes.default.svc.cluster.local"; done >> hosts
  mount --bind hosts /etc/hosts
  mkdir account && echo default > account/namespace
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out account/ca.crt 2> openssl.log
  echo admin,admin,admin,system:masters > tokens.csv
  etcd --unsafe-no-fsync > etcd.log 2>&1 &
  kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none \
    --tls-cert-file=account/ca.crt --tls-private-key-file=key.pem --token-auth-file=tokens.csv --authorization-mode=RBAC \
    --service-account-key-file=key.pem --service-account-signing-key-file=key.pem --service-account-issuer=kubernetes \
    --service-cluster-ip-range=10.96.0.0/24 > apiserver.log 2>&1 &
  jq -n '{ apiVersion: "v1", kind: "Config", "current-context": "test", users: [{ name: "test", user: { token: "admin" } }],
    clusters: [{ name: "test", cluster: { server: "https://127.0.0.1:6443", "certificate-authority": "account/ca.crt" } }],
    contexts: [{ name: "test", context: { cluster: "test", user: "test" } }] }' > kubeconfig
  chmod 600 kubeconfig
  eventually api services -o /dev/null
  kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
    --controllers=statefulset,disruption,serviceaccount,job,garbagecollector,pvc-protection > controllers.log 2>&1 &
  eventually api serviceaccounts/default -o /dev/null
}

# Stands in for the kubelet of pod $1. Its broker does not run while the file down-$1 exists.
kubelet() {
  local ip=127.0.0.1$1 pod uid running='' process='' told='' status
  while sleep 0.5; do
    pod=$(api "pods/flymq-$1" 2> /dev/null) || pod='{}'
    uid=$(jq -r '.metadata.uid // ""' <<< "$pod")
    if [ -n "$running" ] && { [ "$running" != "$uid" ] || [ -e "down-$1" ]; }; then
      kill "$process" && wait "$process"
      running=''
    fi
    [ -n "$uid" ] || continue
    if [ -z "$running" ] && [ ! -e "down-$1" ]; then
      api configmaps/flymq | jq -r '.data["flymq.json"]' > "flymq-$1.json"
      "$broker" "--config=flymq-$1.json" "--data_dir=data-$1" "--node.id=$1" "--listeners=clients=$ip:9092" "--metadata.listen=$ip:9093" \
        "--health.listen=$ip:9095" "--admin.listen=$ip:8080" "--observability.metrics.listen=$ip:9094" \
        "--cluster.address=flymq-$1.flymq-nodes.default.svc.cluster.local:9093" >> "flymq-$1.log" 2>&1 &
      process=$! running=$uid
    fi
    status=$(curl -sf -o /dev/null "$ip:9095/ready" && echo True || echo False)
    [ "$told" != "$uid $running $status" ] || continue
    jq -n --arg ip "$ip" --arg status "$status" --arg running "$running" '{ status: { phase: "Running", podIP: $ip, podIPs: [{ ip: $ip }],
      conditions: [{ type: "Ready", status: $status, lastTransitionTime: (now | todate) }],
      containerStatuses: [{ name: "flymq", state: (if $running == "" then { waiting: {} } else { running: {} } end) }] } }' |
      api "pods/flymq-$1/status" -X PATCH -H 'Content-Type: application/merge-patch+json' -d @- -o /dev/null && told="$uid $running $status"
  done
}

# Prints a pod of the job $1 that is yet to run.
job_pod() { api "pods?labelSelector=job-name=$1" | jq -e '[.items[] | select(.status.phase == "Pending" and .metadata.deletionTimestamp == null)][0]'; }
# Stands in for the kubelet of the job $1.
run_job() {
  local pod words phase=Succeeded
  pod=$(eventually job_pod "$1" | jq -s last)
  mapfile -t words < <(jq -r '.spec.containers[0] | (.command[1:] // .args)[]' <<< "$pod")
  if [ "$1" = flymq-roll ]; then
    kubectl create token "$(jq -r .spec.serviceAccountName <<< "$pod")" > account/token
    "$cli" "${words[@]}" --service-account=account > "$1.log" 2>&1
  elif [ "$1" = flymq-drained ]; then
    "$cli" "${words[@]}" > "$1.log" 2>&1 || phase=Failed
  else
    eventually "$broker" "${words[@]/\/etc\/flymq\/flymq/flymq-0}" --data_dir=data-0 > "$1.log"
  fi
  api "pods/$(jq -r .metadata.name <<< "$pod")/status" -X PATCH -H 'Content-Type: application/merge-patch+json' \
    -d "{ \"status\": { \"phase\": \"$phase\" } }" -o /dev/null
}
# Upgrades with the values $1, and runs the jobs that follow.
upgrade() {
  { helm upgrade flymq "$CHECKOUT/deploy/helm/flymq" --reuse-values "--set=$1" --timeout=10m > helm.log 2>&1 || kill 1; } &
  local helm=$! job
  for job in "${@:2}"; do run_job "$job"; done
  wait $helm
}

start_kubernetes
git -C "$CHECKOUT" archive 6035b765 deploy/helm examples | tar -x --no-same-owner
helm install flymq deploy/helm/flymq > helm.log 2>&1
FLYMQ_CLUSTER_SECRET=$(api secrets/flymq | jq -r '.data["cluster-secret"] | @base64d')
FLYMQ_ADMIN_PASSWORD=$(api secrets/flymq | jq -r '.data["admin-password"] | @base64d')
export FLYMQ_CLUSTER_SECRET FLYMQ_ADMIN_PASSWORD
for node in 0 1 2 3; do kubelet $node 2> "kubelet-$node.log" & done
eventually ready 3
flymq-cli topics create orders >&2
echo first | flymq-cli produce orders >&2

touch down-0
eventually ready 2
before=$(pods '"\(.metadata.name) \(.metadata.uid)"')
upgrade config.logging.level=warning flymq-roll &
upgrading=$!
eventually grep -q 'flymq-0 is not ready' flymq-roll.log
grep 'Stopped\|is not ready' flymq-roll.log
echo "kept: $(pods '"\(.metadata.name) \(.metadata.uid)"' | grep -Fx "$before" | cut -d ' ' -f 1 | paste -sd ' ')"
rm down-0
wait $upgrading
grep Stopped flymq-roll.log | paste -sd ' '
echo "after the upgrade: $(flymq-cli consume orders)"

upgrade replicas=4 flymq-roll
eventually ready 4
eventually flymq-cli topics create wide --replication-factor 4 >&2
has_replica() { curl -sSf 127.0.0.13:9094/metrics | grep -x 'flymq_partitions_hosted 1' > /dev/null; }
eventually has_replica
helm upgrade flymq "$CHECKOUT/deploy/helm/flymq" --reuse-values --set=replicas=3 --timeout=10m > helm.log 2>&1 &
shrinking=$!
run_job flymq-drained
wait $shrinking || echo "refused: $(grep -o 'still has 1 replica' flymq-drained.log), $(kubectl get statefulset flymq -o 'jsonpath={.spec.replicas}') pods"
flymq-cli topics delete wide --yes >&2
eventually "$cli" cluster can-shrink http://127.0.0.13:9094/metrics
upgrade replicas=3 flymq-drained flymq-roll
echo "drained: $(kubectl get statefulset flymq -o 'jsonpath={.spec.replicas}') pods"
eventually ready 3
eventually flymq-cli cluster remove 3 --yes >&2

upgrade recover.node=0 flymq-recover flymq-roll
grep -o '^Nothing was changed.' flymq-recover.log
upgrade recover.confirm=true flymq-recover flymq-roll
kubectl delete pvc data-flymq-1 data-flymq-2 >&2
for node in 1 2; do flock "data-$node/.lock" rm -r "data-$node"; done
upgrade recover.node=-1,recover.confirm=false flymq-roll
eventually ready 3
echo "after the recovery: $(eventually flymq-cli consume orders)"

helm rollback flymq 1 > helm.log 2>&1
echo "after a rollback to the release: $(kubectl get statefulset flymq -o 'jsonpath={.spec.updateStrategy.rollingUpdate.partition}')"
