# One site of a study on Kubernetes, with outgoing connections only.
# Set the image and the site's name below, then:
#
#   kubectl create secret generic p2p-site --from-file=study.invite=heart.invite \
#       --from-file=table.csv=patients.csv --from-literal=code=STUDY_CODE
#   kubectl create -f site.yaml
#   kubectl wait --timeout=10m --for=jsonpath='{.status.ready}'=1 job/p2p-site
#   kubectl logs --follow job/p2p-site      # shows the site code
#
# Keep the claim after the study: it has the ledgers and the receipts.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: p2p-site}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 5Gi}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: p2p-site}
spec:
  backoffLimit: 1000000
  podReplacementPolicy: Failed  # never two pods with one key
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
      - {action: FailJob, onExitCodes: {operator: In, values: [2, 3, 4, 5]}}  # a restart would end the same way
  template:
    spec:
      restartPolicy: Never
      tolerations:  # an eviction would only kill the pod when its node is back
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute}
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch  # otherwise each new pod opens the key to its group
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: site
          image: REGISTRY/p2p-labeldp:TAG
          imagePullPolicy: IfNotPresent
          resources: {requests: {memory: 512Mi, cpu: 500m}}  # a pod that requests nothing is evicted first
          args: [join, /study/study.invite, /study/table.csv, --site, NAME, --code, $(CODE), --state, /state/site]
          env: [{name: CODE, valueFrom: {secretKeyRef: {name: p2p-site, key: code}}}]
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: state, mountPath: /state}
            - {name: study, mountPath: /study, readOnly: true}
      volumes:
        - {name: state, persistentVolumeClaim: {claimName: p2p-site}}
        - {name: study, secret: {secretName: p2p-site, defaultMode: 288}}  # 0440
