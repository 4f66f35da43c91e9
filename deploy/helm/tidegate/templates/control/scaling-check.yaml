{{- /* Rejects an upgrade that would stop half of the voters or more. Renders nothing. */}}
{{- $control := .Values.control }}
{{- if and $control.enabled (not $control.maintenance) }}
  {{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-control" (include "tidegate.name" .)) }}
  {{- $before := dig "spec" "replicas" 0 $live | int }}
  {{- $after := int $control.replicas }}
  {{- $ready := dig "status" "readyReplicas" 0 $live | int }}
  {{- /* A ready node has a majority. So if no more are ready than remain, the others were removed by hand. */}}
  {{- if and (lt $after $before) (or (eq $ready 0) (gt $ready $after)) }}
    {{- $most := min $before 5 }}
    {{- $voters := dig "metadata" "annotations" "tidegate/voters" $most $live | int }}
    {{- /* The annotation is only a target until the job of the last upgrade has succeeded. */}}
    {{- with dig "metadata" "annotations" "tidegate/setup-job" "" $live }}
      {{- if not (lookup "batch/v1" "Job" $.Release.Namespace . | dig "status" "succeeded" 0) }}
        {{- $voters = $control.bootstrap | ternary $most $voters }}
      {{- end }}
    {{- end }}
    {{- if le (mul $after 2) $voters }}
      {{- fail (printf "control.replicas: %d of %d voters are no majority; first upgrade with a lower control.voters and --wait --wait-for-jobs, or remove the other nodes by hand" $after $voters) }}
    {{- end }}
  {{- end }}
{{- end }}
