"""Messages are lines of JSON, both on the agent's pipe and between brokers."""
import contextlib, json, socket

MAX_LINE_BYTES = 1024 * 1024
# A connection between brokers counts as broken after this much silence.
SILENCE_S = 2


class Refusal(Exception):
    """The request is wrong, or the copy's role does not allow it."""


def send(stream, message):
    stream.write(json.dumps(message, separators=(",", ":")).encode() + b"\n")
    stream.flush()


def receive(stream):
    line = stream.readline(MAX_LINE_BYTES)
    if line.endswith(b"\n"):
        return json.loads(line)
    if len(line) == MAX_LINE_BYTES:
        raise Refusal(f"a line may take at most {MAX_LINE_BYTES} bytes")
    raise ConnectionError("the other side has closed the connection")


@contextlib.contextmanager
def connect(peer, shard, login):
    """Logs in at a peer's copy of the shard, and yields a function that asks it a question."""
    host, port = peer["address"].rsplit(":", 1)
    with socket.create_connection((host, int(port)), SILENCE_S) as connection, connection.makefile("rwb") as stream:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

        def ask(**question):
            send(stream, question)
            answer = receive(stream)
            if "error" in answer:
                raise Refusal(answer["error"])
            return answer["result"]

        stream.write(login)
        # All copies of a host share its address, and another host may have that address later.
        ask(shard=shard, name=peer["name"])
        yield ask
