#!/bin/sh
# Replaces the pods one by one, after a change of kubernetes.yaml: sh update.sh [NAMESPACE]
# Unlike a deletion, an eviction obeys the PodDisruptionBudget: it is refused, and tried again here,
# until the other two members are ready.
set -eu
namespace=${1:-default}
kubectl --namespace "$namespace" get poddisruptionbudget visits
for pod in visits-2 visits-1 visits-0; do
  eviction='{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "'$pod'"}}'
  until echo "$eviction" | kubectl create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" -f -; do
    sleep 5
  done
done
