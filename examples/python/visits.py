"""Counts visits behind `evenkeel sidecar`. It knows nothing of the cluster, and needs no package."""
import json, os, sqlite3, time
from http.server import BaseHTTPRequestHandler, HTTPServer

STARTED = time.time()
db = sqlite3.connect("visits.db", isolation_level=None)
db.execute("CREATE TABLE IF NOT EXISTS shards (shard PRIMARY KEY, epoch)")
db.execute("CREATE TABLE IF NOT EXISTS visits (shard, key, count, PRIMARY KEY (shard, key))")
counts = {}  # for each open shard, the count of each key


def open_shard(shard, epoch):
    # From now on, the database refuses the writes of all earlier owners.
    db.execute("INSERT INTO shards VALUES (?, ?) ON CONFLICT DO UPDATE SET epoch = max(epoch, excluded.epoch)", (shard, epoch))
    counts[shard] = dict(db.execute("SELECT key, count FROM visits WHERE shard = ?", (shard,)))


def visit(shard, epoch, key):
    count = counts[shard].get(key, 0) + 1
    write = "REPLACE INTO visits SELECT shard, ?, ? FROM shards WHERE shard = ? AND epoch = ?"
    if db.execute(write, (key, count, shard, epoch)).rowcount == 0:
        return 503, "the shard has a new owner\n"
    counts[shard][key] = count
    return 200, f"visit {count}\n"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/evenkeel-hooks/health":
            self.answer(200, json.dumps({"contract": 2, "pid": os.getpid(), "started": STARTED}))
        elif "Evenkeel-Key" in self.headers:
            count = counts[int(self.headers["Evenkeel-Shard"])].get(self.headers["Evenkeel-Key"], 0)
            self.answer(200, f"{count} so far\n")
        else:
            self.answer(404)

    def do_POST(self):
        if "Evenkeel-Shard" not in self.headers:
            return self.answer(404)
        shard, epoch = int(self.headers["Evenkeel-Shard"]), int(self.headers["Evenkeel-Epoch"])
        if self.path == "/evenkeel-hooks/open":
            open_shard(shard, epoch)
            self.answer(200)
        elif self.path == "/evenkeel-hooks/close":
            counts.pop(shard, None)
            self.answer(200)
        else:
            self.answer(*visit(shard, epoch, self.headers["Evenkeel-Key"]))

    def answer(self, status, text=""):
        self.send_response_only(status)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text.encode())


HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
