"""A stdio MCP server that leaves every message to the test's HTTP server: bridge.py PORT.

It sends API_TOKEN as its credential, and exits if it gets no response.
"""
import os
import socket
import sys
import threading

output = threading.Lock()


def relay(line):
    with socket.create_connection(('127.0.0.1', int(sys.argv[1]))) as server:
        server.sendall(b'POST /mcp HTTP/1.1\r\nConnection: close\r\nAuthorization: %s\r\nContent-Length: %d\r\n\r\n%s'
                       % (os.environb[b'API_TOKEN'], len(line), line))
        head, _, body = server.makefile('rb').read().partition(b'\r\n\r\n')
    if not head:
        os._exit(1)
    if body:
        with output:
            print(body.decode(), flush=True)


for received in sys.stdin.buffer:
    threading.Thread(target=relay, args=(received,), daemon=True).start()
