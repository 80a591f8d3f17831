"""Multipart bodies, as a Content-Type and bytes. Each has a new boundary."""
import uuid

Body = tuple[str, bytes]
Part = tuple[str, str]


def field(name: str, value: str) -> Part:
    return f'Content-Disposition: form-data; name="{name}"', value


def file(name: str, content: str = 'clip', file_name: str = '"a.mp4"') -> Part:
    return f'Content-Disposition: form-data; name="{name}"; filename={file_name}', content


def identified(content_id: str, content: str) -> Part:
    return f'Content-ID: <{content_id}>', content


def multipart(*parts: Part, subtype: str = 'form-data', boundary: str = '') -> Body:
    boundary = boundary or uuid.uuid4().hex
    text = ''.join(f'--{boundary}\r\n{headers}\r\n\r\n{content}\r\n' for headers, content in parts)
    return f'multipart/{subtype}; boundary={boundary}', f'{text}--{boundary}--\r\n'.encode()


def video(label: str, content: str = 'clip', *more: Part, file_name: str = '"a.mp4"', boundary: str = '') -> Body:
    """As Telegram's clients send one."""
    return multipart(field('chat_id', '5'), *more, field('video', f'attach://{label}'), file(label, content, file_name),
                     boundary=boundary)
