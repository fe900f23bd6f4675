# Members of a new cluster that serve HTTPS, and know each other by certificates instead of the
# secret. It needs cert-manager, its csi-driver, and an Issuer named `members`, which signs for
# nobody else. Clients trust that issuer with --ca.
# kubectl patch statefulset configuration --patch-file examples/08-three-processes/certificates.yaml
spec:
  template:
    spec:
      containers:
        - name: member
          args:
            - serve
            - --cert=/certificates/tls.crt
            - --key=/certificates/tls.key
            - --member-cert=/certificates/tls.crt
            - --member-key=/certificates/tls.key
            - --member-ca=/certificates/ca.crt
          env:
            # A variable must come before those that use it, and a patch puts its own first.
            - name: POD_NAMESPACE
            - { name: COXSWAIN_SECRET, $patch: delete }
            - { name: COXSWAIN_INSECURE, $patch: delete }
            - name: COXSWAIN_HTTP_URLS
              value: >-
                https://configuration-0.configuration-members.$(POD_NAMESPACE).svc:7480,https://configuration-1.configuration-members.$(POD_NAMESPACE).svc:7480,https://configuration-2.configuration-members.$(POD_NAMESPACE).svc:7480
          startupProbe: { httpGet: { scheme: HTTPS } }
          readinessProbe: { httpGet: { scheme: HTTPS } }
          livenessProbe: { httpGet: { scheme: HTTPS } }
          volumeMounts: [{ name: certificates, mountPath: /certificates, readOnly: true }]
      volumes:
        - name: certificates
          csi:
            driver: csi.cert-manager.io
            readOnly: true
            volumeAttributes:
              csi.cert-manager.io/issuer-name: members
              # The id of the member, and the names by which clients call it, from any namespace.
              csi.cert-manager.io/dns-names: >-
                ${POD_NAME},configuration,configuration.${POD_NAMESPACE},configuration.${POD_NAMESPACE}.svc,configuration.${POD_NAMESPACE}.svc.cluster.local,${POD_NAME}.configuration-members,${POD_NAME}.configuration-members.${POD_NAMESPACE}.svc,${POD_NAME}.configuration-members.${POD_NAMESPACE}.svc.cluster.local
              # Members call each other, so each is both a server and a client.
              csi.cert-manager.io/key-usages: digital signature,server auth,client auth
              csi.cert-manager.io/fs-group: "1000"
