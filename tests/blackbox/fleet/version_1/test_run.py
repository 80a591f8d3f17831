"""`counterfoil run --gateway`, and the runs of the proxy listener's clients."""
from harness.fleet import HOST

PAY = f'https://{HOST}/pay'
CURL = ('curl', '-sS', '-d', 'x', PAY)


def join(shell, proxy, **key):
    """Gives the shell an API key, and returns the options."""
    shell.variables['COUNTERFOIL_KEY'] = proxy.gate.key('shop', 'bot', **key)['key']
    return '--gateway', proxy.url
