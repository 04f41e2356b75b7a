{{/* The settings that the chart decides, as YAML. The arguments are the root and the node's ID. */}}
{{- define "moldau.ownSettings" -}}
{{- $ := first . }}
{{- $host := include "moldau.host" . }}
{{- $external := and (ne $.Values.external.type "None") $.Values.external.hosts }}
{{- $controller := lt (last .) (int $.Values.nodes) }}
{{- $listeners := list "INTERNAL" "CONTROLLER" }}
{{- if $external }}{{ $listeners = append $listeners "EXTERNAL" }}{{ end }}
node.id: {{ last . }}
process.roles: broker{{ if $controller }},controller{{ end }}
log.dirs: /var/lib/kafka/data/log
moldau.metrics.listener: ":9404"
listeners: INTERNAL://:9092{{ if $controller }},CONTROLLER://:9093{{ end }}{{ if $external }},EXTERNAL://:9094{{ end }}
advertised.listeners: INTERNAL://{{ $host }}:9092{{ if $controller }},CONTROLLER://{{ $host }}:9093{{ end }}{{ if $external }},EXTERNAL://{{ include "moldau.externalAddress" . }}{{ end }}
listener.security.protocol.map: {{ range $i, $name := $listeners }}{{ if $i }},{{ end }}{{ $name }}:{{ include "moldau.protocol" $ }}{{ end }}
inter.broker.listener.name: INTERNAL
controller.listener.names: CONTROLLER
controller.quorum.bootstrap.servers: {{ range $id := until (int $.Values.nodes) }}{{ if $id }},{{ end }}{{ include "moldau.host" (list $ $id) }}:9093{{ end }}
{{- if $controller }}
controller.quorum.auto.join.enable: true
{{- end }}
{{- if or $.Values.tls.secret $.Values.secretSettings $.Values.rackByZone }}
{{ include "moldau.provider" $ | replace "=" ": " }}
{{- end }}
{{- if $.Values.rackByZone }}
broker.rack: ${dir:/etc/moldau/topology:zone}
{{- end }}
{{- if $.Values.tls.secret }}
ssl.keystore.key: ${dir:/etc/moldau/tls:tls.key}
ssl.keystore.certificate.chain: ${dir:/etc/moldau/tls:tls.crt}
ssl.keystore.type: PEM
{{- if not $.Values.tls.systemCa }}
ssl.truststore.certificates: ${dir:/etc/moldau/tls:ca.crt}
ssl.truststore.type: PEM
{{- end }}
{{- end }}
{{- if $.Values.auth.secret }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:admin
sasl.enabled.mechanisms: PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol: PLAIN
sasl.mechanism.controller.protocol: PLAIN
{{- range $name := $listeners }}
listener.name.{{ lower $name }}.plain.sasl.jaas.config: {{ include "moldau.login" "admin" }}
  {{- range eq $name "CONTROLLER" | ternary (list "admin") (prepend $.Values.auth.users "admin" | uniq) }} user_{{ . }}="${dir:/etc/moldau/users:{{ . }}}"{{ end }};
{{- end }}
{{- end }}
{{- end }}

{{/* Defaults that the value `settings` can override. A topic with fewer replicas than min.insync.replicas needs all of its replicas,
so the minimum need not change when the cluster grows. It could not: a new cluster copies it into its metadata. */}}
{{- define "moldau.defaultSettings" -}}
default.replication.factor: {{ min 3 .Values.nodes }}
offsets.topic.replication.factor: {{ min 3 .Values.nodes }}
transaction.state.log.replication.factor: {{ min 3 .Values.nodes }}
share.coordinator.state.topic.replication.factor: {{ min 3 .Values.nodes }}
min.insync.replicas: 2
{{- end }}

{{/* toJson prints large numbers without an exponent. Helm reads them as floats, which rounds Kafka's "unlimited" up, beyond 64 bits. */}}
{{- define "moldau.settingValue" -}}
{{ if kindIs "string" . }}{{ replace "\\" "\\\\" . }}{{ else }}{{ regexReplaceAll "^9223372036854776000$" (toJson .) "9223372036854775807" }}{{ end }}
{{- end }}

{{/* The files of the nodes' ConfigMap. The arguments are the root and the number of nodes. */}}
{{- define "moldau.nodeFiles" -}}
{{- $ := first . -}}
nodes: {{ quote $.Values.nodes }}
clusterId: {{ include "moldau.clusterId" $ | quote }}
protocol: {{ include "moldau.protocol" $ }}
format.sh: {{ $.Files.Get "files/format.sh" | toYaml }}
admin.properties: |
  {{- include "moldau.clientProperties" (list $ "admin") | nindent 2 }}
{{- range $id := until (int (last .)) }}
{{ $.Release.Name }}-{{ $id }}.properties: |
  {{- $settings := include "moldau.defaultSettings" $ | fromYaml }}
  {{- range $more := list $.Values.settings (include "moldau.ownSettings" (list $ $id) | fromYaml) }}
  {{- range $name, $value := $more }}{{ $_ := set $settings $name $value }}{{ end }}
  {{- end }}
  {{- range $name, $_ := $.Values.secretSettings }}{{ $_ := set $settings $name (printf "${dir:/etc/moldau/settings:%s}" $name) }}{{ end }}
  {{- range $name, $value := $settings }}
  {{ $name }}={{ include "moldau.settingValue" $value }}
  {{- end }}
{{- end }}
{{- end }}
