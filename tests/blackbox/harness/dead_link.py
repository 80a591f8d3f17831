"""A socket filter that plays a dead link: the socket neither receives nor acknowledges anything."""
import ctypes
import socket
import struct

SO_ATTACH_FILTER, SO_DETACH_FILTER, BPF_RET = 26, 27, 6
DROP_ALL = ctypes.create_string_buffer(struct.pack('HBBI', BPF_RET, 0, 0, 0))


def cut(sock):
    sock.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack('HP', 1, ctypes.addressof(DROP_ALL)))


def restore(sock):
    sock.setsockopt(socket.SOL_SOCKET, SO_DETACH_FILTER, 0)
