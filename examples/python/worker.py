"""A worker and a router for evenkeel. It needs the package `websockets`. While `npm start` runs:

    python3 worker.py w1                  # owns its share of the resource `jobs`, and answers GET /KEY
    python3 worker.py route customer-42   # prints the owner of a key
    evenkeel broker check -- python3 worker.py

It speaks plain WebSockets, without TLS or credentials.
"""

import asyncio
import contextlib
import itertools
import json
import os
import re
import signal
import sys
import threading
import time
import urllib.parse
import urllib.request

import websockets

# Each is host:port, or a URL with one.
ENDPOINTS = [
    each.strip().removeprefix("http://").removeprefix("ws://").rstrip("/")
    for each in (os.environ.get("EVENKEEL_ENDPOINTS") or "127.0.0.1:7401").split(",")
    if each.strip()
]
REQUEST_TIMEOUT_S = 5
HAND_OVER_TIMEOUT_S = 15
RETRY_HANDLER_S = 1


def shard_of(key, shards):
    """The jump consistent hash of the key's FNV-1a hash."""
    h = 0xCBF29CE484222325
    for byte in key.encode():
        h = (h ^ byte) * 0x100000001B3 % 2**64
    shard, jump = -1, 0
    while jump < shards:
        shard = jump
        h = (h * 2862933555777941757 + 1) % 2**64
        jump = int((shard + 1) * 2.0**31 / ((h >> 33) + 1))
    return shard


def log(text):
    print(text, file=sys.stderr, flush=True)


class Refused(Exception):
    """The node answered with an error."""

    def __init__(self, error):
        super().__init__(error["message"])
        self.code, self.retriable = error["code"], error.get("retriable", False)


# What another attempt, on the next node, may get past.
TROUBLE = (OSError, asyncio.TimeoutError, websockets.WebSocketException, Refused)


class View:
    """The rows that a watch has sent. A revision that comes in parts counts once it is whole."""

    def __init__(self):
        self.rows, self.brokers, self.resources = {}, {}, {}
        self.revision = 0
        self.parts = []

    def take(self, push):
        if push["type"] == "watch.resync":
            self.parts = []
        if push["type"] not in ("watch.snapshot", "watch.changes"):
            return
        self.parts.append(push)
        if push.get("more") or not push.get("done", True):
            return
        if push["type"] == "watch.snapshot":
            self.rows = {row["shard"]: row for part in self.parts for row in part["assignments"]}
            self.brokers = {row["id"]: row for part in self.parts for row in part["brokers"]}
            self.resources = {row["key"]: row for part in self.parts for row in part.get("resources", [])}
        else:
            for part in self.parts:
                for change in part["changes"]:
                    self.change(change)
        self.revision, self.parts = push["revision"], []

    def change(self, change):
        for table, put, remove, key in (
            (self.rows, "assignment", "removed", "shard"),
            (self.brokers, "broker", "brokerRemoved", "id"),
            (self.resources, "resource", "resourceRemoved", "key"),
        ):
            if change["kind"] == put:
                table[change[put][key]] = change[put]
            elif change["kind"] == remove:
                table.pop(change[key], None)


class Link:
    """One connection to a node. It matches answers to requests, and passes pushes on."""

    def __init__(self, socket, on_push):
        self.socket, self.on_push = socket, on_push
        self.ids, self.waiting = itertools.count(1), {}
        self.reader = asyncio.create_task(self.read())

    async def read(self):
        with contextlib.suppress(websockets.ConnectionClosed):
            async for frame in self.socket:
                message = json.loads(frame)
                if "id" not in message:
                    self.on_push(message)
                elif (answer := self.waiting.pop(message["id"], None)) and not answer.done():
                    answer.set_result(message)
        for answer in self.waiting.values():
            if not answer.done():
                answer.set_exception(ConnectionError("the node closed the connection"))

    async def request(self, type, **fields):
        id = next(self.ids)
        await self.socket.send(json.dumps({"id": id, "type": type, **fields}))
        self.waiting[id] = asyncio.get_running_loop().create_future()
        answer = await asyncio.wait_for(self.waiting[id], REQUEST_TIMEOUT_S)
        if answer["type"] == "error":
            raise Refused(answer["error"])
        return answer


async def keep_connected(session, on_push):
    """Runs `session(link, endpoint)` on one node after the other, until it returns."""
    for endpoint in itertools.cycle(ENDPOINTS):
        try:
            url, subprotocols = f"ws://{endpoint}/broker", ["evenkeel.broker.v1+json"]
            async with websockets.connect(url, subprotocols=subprotocols, max_size=None, close_timeout=1) as socket:
                return await session(Link(socket, on_push), endpoint)
        except TROUBLE as error:
            log(f"{endpoint}: {str(error) or 'no answer'}; trying again")
            await asyncio.sleep(0.3)


class Worker:
    """Owns some shards of one stream. Ask `owns` before each piece of work.

    `on_shard(shard, epoch)` runs as a task for each shard. The task is cancelled when the shard leaves or the lease ends,
    and a hand-over waits until it has finished.

    With `exclusive=False` the worker creates a stream whose shards need no lease. An existing stream keeps its own setting.
    """

    def __init__(self, id, name, shards, address=None, on_shard=None, exclusive=True):
        self.id, self.name, self.shards, self.on_shard = id, name, shards, on_shard
        self.exclusive = exclusive
        self.handlers = {}  # by shard: its task, and its epoch or None once the task is cancelled
        self.addresses = {"service": address} if address else {}
        self.labels = {f"evenkeel/worker/stream:{name}": str(shards)}
        self.view = View()
        self.incarnation = None
        self.terms = {"revision": float("inf")}  # the answer to the last new registration
        self.lease = None  # when the last answered heartbeat was sent, by both clocks, and the seconds that it grants
        self.changed = asyncio.Event()
        self.closing = self.stopped = False
        self.refused = False  # the cluster has ended or refused the registration

    def owns(self, key):
        """Returns the epoch of the key's shard if this worker owns it now, else None. Send it with your writes."""
        return self.serving().get(f"stream:{self.name}/{shard_of(key, self.shards)}")

    def serving(self):
        if self.stopped:
            return {}
        rows = self.led("active")
        if not self.has_lease():
            rows = [row for row in rows if row.get("exclusive") is False and not self.refused]
        return {row.get("name", row["shard"]): row["epoch"] for row in rows}

    def has_lease(self):
        # Read the clocks each time: a timer would run too late after a pause of the process.
        if self.lease is None:
            return False
        monotonic, wall, seconds = self.lease
        ran = time.monotonic() - monotonic
        return ran < seconds and abs(time.time() - wall - ran) <= self.terms["marginMs"] / 1000

    def led(self, *states):
        if self.view.revision < self.terms["revision"]:
            return []  # these rows are meant for an earlier registration
        mine = [row for row in self.view.rows.values() if row["leader"] == self.id and self.id in row["inSync"]]
        return [row for row in mine if row["state"] in states and row["resourceRevision"] is not None]

    async def run(self):
        """Works until `close` has handed the shards over."""
        self.task = asyncio.create_task(keep_connected(self.session, self.on_push))
        try:
            # Wakes up now and then, because a lease also ends while no connection brings news.
            while not (await asyncio.wait([self.task], timeout=0.1))[0]:
                self.update_handlers()
            if not self.task.cancelled():
                self.task.result()
        finally:
            await self.stop()

    async def stop(self):
        self.stopped = True
        self.update_handlers()
        if self.handlers:
            await asyncio.wait([task for task, _ in self.handlers.values()])

    def update_handlers(self):
        serving = self.serving() if self.on_shard else {}
        for shard, (task, epoch) in list(self.handlers.items()):
            if task.done() and epoch is None:
                del self.handlers[shard]
            elif epoch not in (None, serving.get(shard)):
                task.cancel()
                self.handlers[shard] = (task, None)
        for shard, epoch in serving.items():
            if shard not in self.handlers:
                task = asyncio.create_task(self.handle(int(shard.rpartition("/")[2]), epoch))
                task.add_done_callback(lambda _: self.changed.set())
                self.handlers[shard] = (task, epoch)

    async def handle(self, shard, epoch):
        while True:
            try:
                return await self.on_shard(shard, epoch)
            except Exception as error:
                log(f"the handler of shard {shard} failed, and is called again: {error!r}")
                await asyncio.sleep(RETRY_HANDLER_S)

    def is_busy(self, row):
        task, _ = self.handlers.get(row["shard"], (None, None))
        return task is not None and not task.done()

    def close(self):
        self.closing = True
        self.changed.set()
        asyncio.get_running_loop().call_later(HAND_OVER_TIMEOUT_S, self.task.cancel)

    def on_push(self, push):
        self.view.take(push)
        self.changed.set()

    async def session(self, link, endpoint):
        if self.stopped:
            return
        await self.register(link, endpoint)
        self.view.parts = []
        await link.request("watch", filter={"broker": self.id})
        tasks = [asyncio.create_task(self.beat(link)), asyncio.create_task(self.follow(link))]
        try:
            await next(asyncio.as_completed(tasks))
        finally:
            for task in tasks:
                task.cancel()

    async def register(self, link, endpoint):
        broker = {"id": self.id, "addresses": self.addresses, "labels": self.labels}
        try:
            answer = await link.request("register", broker=broker, incarnation=self.incarnation, nonExclusive=True)
        except Refused as error:
            self.refused = self.refused or not error.retriable
            if error.code == "must_register":
                self.incarnation = self.lease = None
            elif error.code == "not_found":
                await asyncio.to_thread(self.create, endpoint)
            elif error.code in ("stale_incarnation", "conflict", "invalid_argument", "unauthenticated"):
                self.stopped = True
                raise RuntimeError(f"the cluster refuses {self.id}: {error}") from None
            raise
        self.refused = False
        if self.incarnation is None:
            self.incarnation, self.terms = answer["incarnation"], answer
            log(f"{self.id} has joined")

    def create(self, endpoint):
        resource = {"name": self.name, "shards": self.shards, "durable": False, "constraints": {"brokers": self.labels}}
        if not self.exclusive:
            resource["exclusive"] = False
        headers = {"content-type": "application/json"}
        request = urllib.request.Request(f"http://{endpoint}/v1/resources", json.dumps(resource).encode(), headers)
        urllib.request.urlopen(request, timeout=REQUEST_TIMEOUT_S).close()

    async def beat(self, link):
        while True:
            monotonic, wall = time.monotonic(), time.time()  # the lease counts from the sending
            answer = await link.request("heartbeat", incarnation=self.incarnation)
            self.lease = (monotonic, wall, answer["leaseMs"] / 1000)
            self.changed.set()  # repeats a confirmation or report that was lost
            await asyncio.sleep(self.terms["heartbeatMs"] / 1000)

    async def follow(self, link):
        stopping = None
        while True:
            await self.changed.wait()
            self.changed.clear()
            await self.send(link, "confirm", self.led("assigning"))
            self.update_handlers()
            # `owns` refuses a draining shard already. Its handler must have finished too.
            drained = [row for row in self.led("draining") if not self.is_busy(row)]
            await self.send(link, "report", drained, leaderOffset=0, followers={}, drained=True)
            if self.closing and stopping is None:
                stopping = await link.request("shutdown", incarnation=self.incarnation, step="stopping")
            if stopping and self.view.revision >= stopping["revision"] and not self.can_hand_over():
                await self.stop()
                return await link.request("leave", incarnation=self.incarnation, leaseEnded=True)

    async def send(self, link, type, rows, **fields):
        shards = [{"shard": row["shard"], "generation": row["generation"], **fields} for row in rows]
        for at in range(0, len(shards), 1000):
            await link.request(type, incarnation=self.incarnation, shards=shards[at : at + 1000])

    def can_hand_over(self):
        return self.led("assigning", "active", "draining") and any(
            row["lifecycle"] == "live" and not row.get("shutdown") and self.labels.items() <= row["labels"].items()
            for row in self.view.brokers.values()
        )


class Router:
    """Knows the owners of one stream's shards. It keeps its last answers while the cluster is away."""

    def __init__(self, name):
        self.key, self.view, self.ready = f"stream:{name}", View(), asyncio.Event()
        self.task = asyncio.create_task(keep_connected(self.session, self.on_push))

    def route(self, key):
        """Returns the owner of a key, or None. It may be out of date, so the worker must check `owns`."""
        resource = self.view.resources.get(self.key)
        row = resource and self.view.rows.get(f"{self.key}/{shard_of(key, resource['shards'])}")
        if not row or row["state"] != "active":
            return None
        address = self.view.brokers.get(row["leader"], {}).get("addresses", {}).get("service")
        return {"shard": row["shard"], "epoch": row["epoch"], "leader": row["leader"], "address": address}

    def on_push(self, push):
        self.view.take(push)
        if self.view.revision > 0:
            self.ready.set()

    async def session(self, link, _endpoint):
        self.view.parts = []
        await link.request("watch", filter={"resources": [self.key]})
        await link.reader
        raise ConnectionError("the node closed the connection")


def answer_the_check(worker, loop):
    """Tells `evenkeel broker check` what the worker serves, each time it asks."""

    def answer():
        print("serving", *(f"{shard}={epoch}" for shard, epoch in worker.serving().items()), flush=True)

    pairs = json.loads(os.environ["EVENKEEL_CHECK_KEYS"])
    print("shards-of-keys", *(shard_of(key, shards) for key, shards in pairs), flush=True)
    with open(0, "rb", buffering=0) as questions:
        for _ in questions:
            loop.call_soon_threadsafe(answer)


async def work_on(shard, epoch):
    log(f"working on shard {shard} at epoch {epoch}")
    try:
        await asyncio.Event().wait()  # your work goes here
    finally:
        log(f"gave up shard {shard}")


def key_in(target):
    """Returns the same key for each spelling of its escapes, or None if one is malformed."""
    path = target.partition(b"?")[0][1:]
    with contextlib.suppress(UnicodeDecodeError):
        return None if re.search(rb"%(?![0-9A-Fa-f]{2})", path) else urllib.parse.unquote_to_bytes(path).decode()


async def answer_request(worker, reader, writer):
    """The least of HTTP: GET /KEY names the owner. Status 421 tells a router to look for the owner elsewhere."""
    with contextlib.closing(writer), contextlib.suppress(OSError, EOFError, IndexError, ValueError):
        key = key_in((await reader.readuntil(b"\r\n\r\n")).split()[1])
        if key is None:
            status = "400 Bad Request"
        else:
            status = "421 Misdirected Request" if worker.owns(key) is None else "200 OK"
        writer.write(f"HTTP/1.1 {status}\r\nconnection: close\r\n\r\n{worker.id}\n".encode())


async def main(args):
    if len(args) == 2 and args[0] == "route":
        router = Router("jobs")
        await router.ready.wait()
        return print(json.dumps(router.route(args[1])))
    server = await asyncio.start_server(lambda *streams: answer_request(worker, *streams), "127.0.0.1", 0)
    address = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
    worker = Worker(args[0] if args else os.environ.get("EVENKEEL_ID", "w1"), "jobs", 64, address, work_on)
    loop = asyncio.get_running_loop()
    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, worker.close)
    if os.environ.get("EVENKEEL_CHECK"):
        threading.Thread(target=answer_the_check, args=(worker, loop), daemon=True).start()
    await worker.run()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1:]))
