{{/* The pods of this namespace and of the listed ones. */}}
{{- define "moldau.namespacePeers" -}}
- podSelector: {}
{{- with . }}
- namespaceSelector:
    matchExpressions:
      - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
{{- end }}
{{- end }}

{{/* Policies add up, so ours could admit pods that one of the user's keeps out. The arguments are the root and the component. */}}
{{- define "moldau.checkOtherPolicies" -}}
{{- $ := first . }}
{{- $labels := include "moldau.podLabels" . | fromJson }}
{{- range $other := (lookup "networking.k8s.io/v1" "NetworkPolicy" $.Release.Namespace "").items }}
{{- $applies := and (has "Ingress" $other.spec.policyTypes) (ne (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $other) $.Release.Name) }}
{{- range $name, $value := $other.spec.podSelector.matchLabels }}
{{- if and (ne (get $labels $name) $value) (not (regexMatch "^(statefulset|apps)\\.kubernetes\\.io/" $name)) }}{{ $applies = false }}{{ end }}
{{- end }}
{{- if $applies }}
{{- fail (printf "the NetworkPolicy %s may apply to these pods, and the chart's would admit more; set networkPolicy.enabled to false to rely on yours, or to true for both" $other.metadata.name) }}
{{- end }}
{{- end }}
{{- end }}

{{- $policy := .Values.networkPolicy | default dict }}
{{- $components := list }}
{{- if dig "enabled" true $policy }}
{{- $components = list "node" }}
{{- range $component := list "console" "registry" }}
{{- with index $.Values $component }}
{{- if and .enabled .noLogin }}{{ $components = append $components $component }}{{ end }}
{{- end }}
{{- end }}
{{- else if or $policy.namespaces $policy.metricsNamespaces }}
{{- fail "networkPolicy.namespaces and networkPolicy.metricsNamespaces have no effect with networkPolicy.enabled=false" }}
{{- end }}

{{- range $component := $components }}
{{- if not (hasKey $policy "enabled") }}{{ include "moldau.checkOtherPolicies" (list $ $component) }}{{ end }}
{{- $selector := include "moldau.selector" (list $ $component) | fromYaml }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "moldau.metadata" (list $ $component (eq $component "node" | ternary $.Release.Name (printf "%s-%s" $.Release.Name $component))) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{ toJson $selector }}
  policyTypes: [Ingress]
  ingress:
    {{- if ne $component "node" }}
    - ports: [{port: {{ eq $component "console" | ternary 8080 8081 }}}]
      from:
        {{- include "moldau.namespacePeers" $policy.namespaces | nindent 8 }}
    {{- else }}
    - ports: [{port: 9093}]
      from:
        - podSelector:
            matchLabels: {{ toJson $selector }}
    - ports: [{port: 9092}]
      {{- if not $.Values.auth.secret }}
      from:
        {{- include "moldau.namespacePeers" $policy.namespaces | nindent 8 }}
      {{- end }}
    - ports: [{port: 9404}]
      from:
        {{- include "moldau.namespacePeers" $policy.metricsNamespaces | nindent 8 }}
    {{- if ne $.Values.external.type "None" }}
    # This port has logins, unless external.allowAnonymous says otherwise.
    - ports: [{port: 9094}]
    {{- end }}
    {{- end }}
{{- end }}
