{{/* This renders nothing. It refuses what the schema cannot explain well: values that contradict each other, or the running cluster. */}}
{{- $v := .Values }}
{{- $size := include "moldau.size" . | int }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$" .Release.Name) }}
{{- fail "the release's name becomes a host name: use at most 40 letters, digits and dashes, and begin with a letter" }}
{{- end }}

{{- $own := include "moldau.ownSettings" (list . 0) | fromYaml }}
{{- $reserved := "^(broker\\.id|log\\.dir|metadata\\.log\\.dir|controller\\.quorum\\.voters|security\\.inter\\.broker\\.protocol|config\\.providers.*|ssl\\.(key|trust)store\\..*)$" }}
{{- range $name, $_ := $v.settings }}
{{- if or (hasKey $own $name) (regexMatch $reserved $name) }}
{{- fail (printf "settings: the chart decides %s" $name) }}
{{- end }}
{{- end }}

{{- range $name, $_ := $v.secretSettings }}
{{- if or (hasKey $own $name) (regexMatch $reserved $name) }}
{{- fail (printf "secretSettings: the chart decides %s" $name) }}
{{- else if hasKey $v.settings $name }}
{{- fail (printf "%s is in both settings and secretSettings" $name) }}
{{- end }}
{{- end }}
{{- range $v.env }}
{{- if has .name (list "POD" "BOOTSTRAP" "ADMIN") }}
{{- fail (printf "env: the chart decides %s" .name) }}
{{- end }}
{{- end }}
{{- range $v.volumes }}
{{- if has .name (list "tmp" "config" "tls" "users" "data" "topology" "settings") }}
{{- fail (printf "volumes: the chart decides %s" .name) }}
{{- end }}
{{- end }}
{{- range $name, $_ := $v.podLabels }}
{{- if hasKey (include "moldau.selector" (list $ "node") | fromYaml) $name }}
{{- fail (printf "podLabels: the chart decides %s" $name) }}
{{- end }}
{{- end }}
{{- if and ($v.serviceAccount).annotations (not ($v.serviceAccount).create) }}
{{- fail "serviceAccount.annotations requires serviceAccount.create" }}
{{- end }}
{{- if and $v.brokers (lt (int $v.nodes) 3) }}
{{- fail "brokers requires 3 or 5 nodes" }}
{{- end }}

{{- if and $v.tls.systemCa (not (or $v.tls.secret $v.registry.tlsSecret)) }}
{{- fail "tls.systemCa requires tls.secret or registry.tlsSecret" }}
{{- end }}
{{- if and $v.registry.secret (not $v.registry.tlsSecret) }}
{{- fail "registry.secret requires registry.tlsSecret, because logins send passwords" }}
{{- end }}
{{- if and $v.auth.secret (not $v.tls.secret) }}
{{- fail "auth.secret requires tls.secret, because logins send passwords" }}
{{- end }}
{{- if and $v.auth.users (not $v.auth.secret) }}
{{- fail "auth.users requires auth.secret" }}
{{- end }}
{{- range $part := list "console" "registry" }}
{{- if not (has (index $v $part).kafkaUser (append $v.auth.users "admin")) }}
{{- fail (printf "%s.kafkaUser must be admin or one of auth.users" $part) }}
{{- end }}
{{- end }}
{{- if and $v.console.enabled (eq (empty $v.console.secret) (not $v.console.noLogin)) }}
{{- fail "the console needs either console.secret with its users, or console.noLogin=true to admit everyone who reaches it" }}
{{- end }}
{{- if and $v.registry.enabled (eq (empty $v.registry.secret) (not $v.registry.noLogin)) }}
{{- fail "the registry needs either registry.secret with its accounts, or registry.noLogin=true to let everyone who reaches it change schemas" }}
{{- end }}

{{- with $v.external }}
{{- if and .sourceRanges (ne .type "LoadBalancer") }}
{{- fail "external.sourceRanges requires external.type=LoadBalancer" }}
{{- end }}
{{- if eq .type "None" }}
{{- if or .hosts .annotations }}
{{- fail "external.hosts and external.annotations require external.type" }}
{{- end }}
{{- else if not (or $v.auth.secret .allowAnonymous) }}
{{- fail "outside access requires auth.secret, or external.allowAnonymous=true to admit everyone who reaches it" }}
{{- else if and (eq .type "NodePort") (not (has (len .hosts) (list 1 $size))) }}
{{- fail "external.hosts needs one name, or one for each node" }}
{{- else if and (eq .type "LoadBalancer") (or (ne (len .hosts) $size) (ne (len .hosts) (len (uniq .hosts)))) }}
{{- fail "external.hosts needs a different name for each node" }}
{{- end }}
{{- end }}

{{- with (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-nodes" .Release.Name)).data }}
{{- if gt (int .nodes) (int $v.nodes) }}
{{- fail (printf "the cluster has %s nodes and cannot shrink: it would lose its quorum" .nodes) }}
{{- end }}
{{- if and (ne (int .nodes) (int $v.nodes)) (hasKey . (printf "%s-%s.properties" $.Release.Name .nodes)) }}
{{- fail (printf "nodes cannot grow, because node %s is only a broker; raise brokers instead" .nodes) }}
{{- end }}
{{- $files := . }}
{{- range $id := untilStep $size (len $files) 1 }}
{{- $pod := printf "%s-%d" $.Release.Name $id }}
{{- $claim := and (hasKey $files (print $pod ".properties")) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (print "data-" $pod)) }}
{{- if and $claim (ne (dig "metadata" "annotations" "moldau/drained" "" $claim) "true") }}
{{- fail (printf "broker %d may have replicas; drain it, and then run `kubectl annotate pvc data-%s moldau/drained=true`" $id $pod) }}
{{- end }}
{{- end }}
{{- if ne .clusterId (include "moldau.clusterId" $) }}
{{- fail (printf "clusterId cannot change; the cluster has %s" .clusterId) }}
{{- end }}
{{- if and (ne .protocol (include "moldau.protocol" $)) (gt (int $v.nodes) 1) (lookup "apps/v1" "StatefulSet" $.Release.Namespace $.Release.Name) }}
{{- fail (printf "the nodes use %s, and a restarted one could not reach the others; stop them first with `kubectl delete statefulset %s --cascade=foreground`, which keeps the data" .protocol $.Release.Name) }}
{{- end }}
{{- end }}
