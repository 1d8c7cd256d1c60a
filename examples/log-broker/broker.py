"""Holds all copies of one host. The agent commands it through standard input, and other brokers copy from its port."""
import contextlib, hmac, itertools, os, socketserver, sys, threading

from shard_copy import ShardCopy
from wire import SILENCE_S, Refusal, receive, send

COPY_METHODS = {"load", "position", "stand_by", "lead", "follow", "status", "progress", "append", "read"}


class Broker:
    def __init__(self):
        self.login = None
        # The agent gives each `open` a new handle, so a late call for a closed copy never reaches its successor.
        self.copies = {}

    def listen(self, host, port, login):
        self.login = login.encode() + b"\n"
        server = PeerServer((host, port), self)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"{host}:{server.server_address[1]}"

    def call(self, method, handle=None, **params):
        if method == "listen":
            return self.listen(**params)
        if method == "open":
            self.copies[handle] = ShardCopy(login=self.login, **params)
        elif method == "close":
            if copy := self.copies.pop(handle, None):
                copy.close()
        elif method in COPY_METHODS and (copy := self.copies.get(handle)):
            return getattr(copy, method)(**params)
        else:
            raise Refusal(f"no open copy with the handle {handle} can {method}")

    def find(self, shard, name):
        for copy in list(self.copies.values()):
            if (copy.shard, copy.name) == (shard, name) and copy.is_loaded:
                return copy
        raise Refusal(f"this broker has no copy of {shard} with that name")


class PeerServer(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    # After a failover, each shard's followers connect at the same moment.
    request_queue_size = 1024

    def __init__(self, address, broker):
        super().__init__(address, PeerConnection)
        self.broker = broker
        self.connection_numbers = itertools.count(1)


class PeerConnection(socketserver.StreamRequestHandler):
    """Lets another broker fetch from one copy, or ask for its position. Nothing here changes a role or a log."""

    timeout = SILENCE_S
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError):
            try:
                self.serve(self.server.broker, next(self.server.connection_numbers))
            except (Refusal, ValueError, TypeError, KeyError) as error:
                send(self.wfile, {"error": str(error)})

    def serve(self, broker, number):
        # Before the login has passed, no more than its length is read, and nothing is parsed.
        if not hmac.compare_digest(self.rfile.readline(len(broker.login)), broker.login):
            raise Refusal("wrong login")
        copy = broker.find(**receive(self.rfile))
        send(self.wfile, {"result": None})
        try:
            while True:
                match receive(self.rfile):
                    case {"method": "position"}:
                        result = copy.position()
                    case {"method": "fetch", "follower": str(name), "epoch": int(epoch), "end": int(end), "wait": wait}:
                        result = copy.fetch(number, name, epoch, end, wait)
                    case _:
                        raise Refusal("a peer may only fetch, or ask for the position")
                send(self.wfile, {"result": result})
        finally:
            copy.disconnect(number)


def main():
    broker, output_lock = Broker(), threading.Lock()

    def answer(id, **request):
        try:
            outcome = {"result": broker.call(**request)}
        except Exception as error:
            outcome = {"error": str(error) or repr(error)}
        with output_lock:
            send(sys.stdout.buffer, {"id": id, **outcome})

    try:
        while True:
            # Each call gets a thread, so that one which waits for a disk or a peer holds up no other.
            threading.Thread(target=answer, kwargs=receive(sys.stdin.buffer), daemon=True).start()
    except ConnectionError:
        # The pipe closes when the agent ends, even by kill -9. All that counts is synced, so nothing is left to do.
        os._exit(0)


if __name__ == "__main__":
    main()
