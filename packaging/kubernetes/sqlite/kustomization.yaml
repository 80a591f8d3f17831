# One gateway on a volume.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: counterfoil
resources: [../base, volume.yaml]
patches:
  - path: deployment.yaml
