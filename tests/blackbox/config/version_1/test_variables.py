"""The cases of ../test_variables.py that only version 1 has."""
import json

from harness.gate import command


def test_imported_document_cannot_read_the_environment(tmp_path):
    schema = {'type': 'object', 'properties': {'a': {'type': 'string', 'default': '${SECRET}'}}}
    operation = {'requestBody': {'required': True, 'content': {'application/json': {'schema': schema}}}}
    file = tmp_path / 'api.json'
    file.write_text(json.dumps({'openapi': '3.0.3', 'servers': [{'url': 'http://127.0.0.1:9/${SECRET}'}],
                                'paths': {'/a': {'post': operation}}}))
    output = command('config', 'import-openapi', file, env={'SECRET': 'x'}).stdout
    assert output.count('${SECRET}') == output.count('$${SECRET}') == 1
