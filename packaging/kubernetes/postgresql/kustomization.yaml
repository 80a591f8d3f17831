# Several gateways on an existing PostgreSQL database.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: counterfoil
resources: [../base, disruption-budget.yaml]
patches:
  - path: deployment.yaml
