# An example namespace for agents, apart from the gateway's Secrets. Create job.yaml once per task.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: agents
resources: [namespace.yaml, network-policy.yaml]
