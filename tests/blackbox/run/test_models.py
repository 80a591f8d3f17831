"""Requests to a model under `counterfoil run`."""
from harness.run import Shell, UserProxy, read_summary


def test_model_hosts_are_not_suggested(shell: Shell, user_proxy: UserProxy) -> None:
    """The user's proxy refuses them, so no connection leaves this machine."""
    def report(*hosts: str) -> list[str]:
        ran = shell.under((), ('curl', '-s', *(f'https://{host}' for host in hosts)),
                          env={'HTTPS_PROXY': user_proxy.url.replace('ann', 'bob')})
        return read_summary(ran.stderr)[1]

    models = ('api.openai.com', 'api.anthropic.com', 'a.openai.azure.com', 'us-east5-aiplatform.googleapis.com',
              'bedrock-runtime.us-east-1.amazonaws.com')
    assert report(*models) == ['The command contacted only the hosts of model APIs.']
    assert len(user_proxy.targets()) == len(models)
    assert report(*models, 'api.example.test')[1:] == ['api.example.test  --host api.example.test']
