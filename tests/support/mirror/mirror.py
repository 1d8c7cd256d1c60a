"""The routes of mirror.mjs, as `wsgi` for gunicorn and as `asgi` for uvicorn. A route that an interface lacks shows the request."""
import asyncio, hashlib, json, os, socket, time

HEALTH = json.dumps({"contract": 2, "pid": os.getpid(), "started": time.time()}).encode()
UNUSUAL = [("Set-Cookie", "a=1"), ("Set-Cookie", "b=2"), ("Link", "</a>"), ("Link", "</b>"), ("X-Name", "Müller")]


def events():
    while True:
        yield b"tick\n"
        yield 0.2


# Each answer is its status, its headers and its parts. A number is a pause in seconds, and an error is raised.
ROUTES = {
    "health": lambda: (200, [], [HEALTH]),
    "refuse": lambda: (401, [("Content-Length", "2")], [b"no"]),
    "empty": lambda: (204, [], []),
    "unusual": lambda: (200, UNUSUAL, [b"ok"]),
    "large-head": lambda: (200, [("X-Large", "a" * 40_000)], [b"ok"]),
    "large": lambda: (200, [], [b"evenkeel" * 1_000_000]),
    "closing": lambda: (200, [("Connection", "close")], [b"ok"]),
    "broken": lambda: (200, [], [b"half", 0.1, OSError("the answer breaks off")]),
    "late": lambda: (200, UNUSUAL, [b"", 0.3, b"ok"]),
    "slow": lambda: (200, [], [0.3, b"ok"]),
    "events": lambda: (200, [], events()),
    "task": lambda: (200, [], [b"ok"]),
}


def mirror(method, url, headers, body):
    seen = {"method": method, "url": url, "headers": headers, "digest": hashlib.sha256(body).hexdigest()}
    return 200, [("Content-Type", "application/json")], [json.dumps(seen).encode()]


def wsgi(environ, start):
    route = environ["PATH_INFO"].split("/")[-1]
    if route == "dropped":
        environ["gunicorn.socket"].shutdown(socket.SHUT_RDWR)
    if route in ROUTES:
        status, headers, parts = ROUTES[route]()
    else:
        seen = [(name.removeprefix("HTTP_").replace("_", "-"), value) for name, value in environ.items() if name.startswith(("HTTP_", "CONTENT_"))]
        seen.append(("scheme", environ["wsgi.url_scheme"]))
        status, headers, parts = mirror(environ["REQUEST_METHOD"], environ["RAW_URI"], seen, environ["wsgi.input"].read())
    start(f"{status} Status", headers)
    for part in parts:
        if isinstance(part, Exception):
            raise part
        if isinstance(part, float):
            time.sleep(part)
        else:
            yield part


async def asgi(scope, receive, send):
    if scope["type"] != "http":
        return
    route = scope["path"].split("/")[-1]
    if route in ROUTES:
        status, headers, parts = ROUTES[route]()
    else:
        chunks, message = [], {"more_body": True}
        while message.get("more_body"):
            message = await receive()
            chunks.append(message.get("body", b""))
        seen = [(name.decode(), value.decode("latin1")) for name, value in scope["headers"]] + [("scheme", scope["scheme"])]
        url = scope["raw_path"].split(b"?")[0] + b"?" + scope["query_string"]
        status, headers, parts = mirror(scope["method"], url.decode("latin1"), seen, b"".join(chunks))
    await send({"type": "http.response.start", "status": status, "headers": [(name.encode(), value.encode("latin1")) for name, value in headers]})
    for part in parts:
        if isinstance(part, Exception):
            raise part
        if isinstance(part, float):
            await asyncio.sleep(part)
        else:
            await send({"type": "http.response.body", "body": part, "more_body": True})
    await send({"type": "http.response.body"})
    if route == "task":
        await asyncio.sleep(0.1)
        raise OSError("a background task fails")
