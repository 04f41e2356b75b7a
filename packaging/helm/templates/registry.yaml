{{- if .Values.registry.enabled }}
{{- $name := printf "%s-registry" .Release.Name }}
{{- $selector := include "moldau.selector" (list . "registry") | fromYaml }}
{{- $properties := include "moldau.clientProperties" (list . .Values.registry.kafkaUser) }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "moldau.metadata" (list . "registry" $name) | nindent 2 }}
data:
  client.properties: |
    {{- $properties | nindent 4 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "moldau.metadata" (list . "registry" $name) | nindent 2 }}
spec:
  replicas: {{ .Values.registry.replicas }}
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ include "moldau.podLabels" (list . "registry") }}
      annotations:
        checksum/config: {{ sha256sum $properties | quote }}
    spec:
      {{- include "moldau.pod" (dict "root" . "configMap" $name "tlsKeys" (list "ca.crt") "users" (list .Values.registry.kafkaUser)) | nindent 6 }}
        {{- with .Values.registry.secret }}
        {{- include "moldau.secretVolume" (list "registry" . (list "registry.toml")) | nindent 8 }}
        {{- end }}
        {{- with .Values.registry.tlsSecret }}
        {{- include "moldau.secretVolume" (list "registry-tls" . (list "tls.crt" "tls.key")) | nindent 8 }}
        {{- end }}
      containers:
        - name: registry
          command:
            - moldau
            - registry
            - --bootstrap-server={{ include "moldau.bootstrap" . }}
            - --command-config=/etc/moldau/config/client.properties
            - --listen=:8081
            - --allowed-hosts={{ concat (list (printf "%s.%s" $name .Release.Namespace) (printf "%s.%s.svc.%s" $name .Release.Namespace .Values.clusterDomain)) .Values.registry.allowedHosts | join "," }}
            {{- if .Values.registry.secret }}
            - --accounts=/etc/moldau/registry/registry.toml
            {{- else }}
            - --no-login
            {{- end }}
            {{- if .Values.registry.tlsSecret }}
            - --certificate=/etc/moldau/registry-tls/tls.crt
            - --key=/etc/moldau/registry-tls/tls.key
            {{- end }}
          ports:
            - {name: http, containerPort: 8081}
          {{- include "moldau.probes" (list "http" .Values.registry.tlsSecret 120) | nindent 10 }}
          resources: {{ toJson .Values.registry.resources }}
          {{- include "moldau.container" . | nindent 10 }}
            {{- if .Values.registry.secret }}
            - {name: registry, mountPath: /etc/moldau/registry, readOnly: true}
            {{- end }}
            {{- if .Values.registry.tlsSecret }}
            - {name: registry-tls, mountPath: /etc/moldau/registry-tls, readOnly: true}
            {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "moldau.metadata" (list . "registry" $name) | nindent 2 }}
spec:
  selector: {{ toJson $selector }}
  ports:
    - {name: http, port: 8081, targetPort: http}
{{- end }}
