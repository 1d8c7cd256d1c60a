"""Timers and calls behind `evenkeel sidecar --key-pattern '^/users/([^/?]+)'`. It needs no package.

POST /users/ann/remind/bob/60 puts a reminder into bob's inbox in 60 s, and GET /users/bob counts his reminders.
"""
import json, os, sqlite3, threading, time, uuid
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import quote, unquote, urlsplit
from urllib.request import Request, urlopen

STARTED = time.time()
closed = {}  # for each open shard, the event that ends its loop


def query(sql, *values):
    with closing(sqlite3.connect("reminders.db", isolation_level=None)) as db:
        return db.execute(sql, values).fetchall()


@contextmanager
def logged():
    try:
        yield
    except Exception as error:
        print(f"a timer has failed, and is tried again: {error}", flush=True)


def call(key, path):
    url = f"{os.environ['EVENKEEL_SIDECAR']}/users/{quote(key, safe='')}/{path}"
    with urlopen(Request(url, method="POST"), timeout=30) as answer:
        return answer.read()


def run_timers(shard, is_closed):
    while not is_closed.wait(1):
        with logged():  # prints an error, and goes on
            for id, friend in query("SELECT id, friend FROM timers WHERE shard = ? AND due <= ?", shard, time.time()):
                if is_closed.is_set():
                    return
                with logged():
                    call(friend, f"inbox/{id}")
                    query("DELETE FROM timers WHERE id = ?", id)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/evenkeel-hooks/health":
            self.answer(200, json.dumps({"contract": 2, "pid": os.getpid(), "started": STARTED}))
        elif "Evenkeel-Key" in self.headers:
            [(count,)] = query("SELECT count(*) FROM inbox WHERE key = ?", self.headers["Evenkeel-Key"])
            self.answer(200, f"{count}\n")
        else:
            self.answer(404)

    def do_POST(self):
        if "Evenkeel-Shard" not in self.headers:
            return self.answer(404)
        shard = int(self.headers["Evenkeel-Shard"])
        match urlsplit(self.path).path.split("/")[1:]:
            case ["evenkeel-hooks", "open"]:
                closed[shard] = threading.Event()
                threading.Thread(target=run_timers, args=(shard, closed[shard]), daemon=True).start()
            case ["evenkeel-hooks", "close"]:
                closed.pop(shard, threading.Event()).set()
            case ["users", _, "remind", friend, seconds] if friend and seconds.isdecimal():
                query("INSERT INTO timers VALUES (?, ?, ?, ?)", uuid.uuid4().hex, shard, unquote(friend), time.time() + int(seconds))
            case ["users", _, "inbox", id]:
                # A timer can run twice, and its id makes it count once.
                query("INSERT OR IGNORE INTO inbox VALUES (?, ?)", self.headers["Evenkeel-Key"], id)
            case _:
                return self.answer(404)
        self.answer(200)

    def answer(self, status, text=""):
        self.send_response_only(status)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text.encode())


query("CREATE TABLE IF NOT EXISTS timers (id PRIMARY KEY, shard, friend, due)")
query("CREATE INDEX IF NOT EXISTS due_timers ON timers (shard, due)")
query("CREATE TABLE IF NOT EXISTS inbox (key, id, PRIMARY KEY (key, id))")
ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
