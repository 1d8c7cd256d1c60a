"""Appends to the stream `events`, and reads from it.

    python3 client.py append KEY VALUE
    python3 client.py read KEY
"""
import contextlib, http.client, json, os, sys, time
from urllib.parse import quote, urlencode

TIMEOUT_S = 10
PATIENCE_S = 60
RETRY_S = 0.2


class NotRun(Exception):
    """The request has had no effect, so it is safe to send it again."""


class OutcomeUnknown(Exception):
    """The record may or may not be stored. To send it again could store it twice."""


class Refused(Exception):
    """The request or its login is wrong."""


def request(address, method, path, token, body=None):
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    with contextlib.closing(http.client.HTTPConnection(address, timeout=TIMEOUT_S)) as connection:
        try:
            connection.connect()
        except OSError as error:
            raise NotRun(f"{address}: {error}") from error
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            answer = json.load(response)
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise OutcomeUnknown(f"{address}: {error}") from error
    if response.status == 200:
        return answer
    if response.status == 421 or answer.get("code") == "too_few_in_sync":
        raise NotRun(f"{address}: {answer}")
    raise (Refused if response.status < 500 else OutcomeUnknown)(f"{address}: {answer}")


class Client:
    def __init__(self, nodes, stream, password, node_token=None):
        self.nodes, self.stream, self.password, self.node_token = nodes, stream, password, node_token

    def append(self, key, value):
        """Returns the record's offset in its shard, once every copy in sync has it on disk."""
        return self._ask_leader("POST", {"key": key}, value.encode(), repeat_after=NotRun)["offset"]

    def read(self, key, start=0):
        """Yields the key's records in order, up to at least the end that its shard had at the first page."""
        end = None
        while end is None or start < end:
            page = self._ask_leader("GET", {"key": key, "from": start}, None, repeat_after=(NotRun, OutcomeUnknown))
            yield from page["records"]
            start = page["next"]
            end = page["end"] if end is None else min(end, page["end"])

    def _resolve(self, key):
        """Returns the id of the key's shard, and the address of its leader."""
        path = f"/v1/resources/stream/{quote(self.stream, safe='')}/resolve?{urlencode({'key': key})}"
        reason = None
        for node in self.nodes:
            try:
                found = request(node, "GET", path, self.node_token)
            except (NotRun, OutcomeUnknown) as error:
                reason = error
                continue
            if address := found["addresses"].get("log"):
                return found["shardId"], address
        raise NotRun(f"no node names a leader: {reason}")

    def _ask_leader(self, method, query, body, repeat_after):
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                shard_id, address = self._resolve(query["key"])
                return request(address, method, f"/records?{urlencode({'shard': shard_id, **query})}", self.password, body)
            except repeat_after:
                if time.monotonic() > deadline:
                    raise
                time.sleep(RETRY_S)


def main():
    nodes = os.environ.get("EVENKEEL_ENDPOINTS", "127.0.0.1:7401").split(",")
    password = os.environ.get("LOG_PASSWORD") or sys.exit("set LOG_PASSWORD to the password for clients")
    client = Client(nodes, "events", password, os.environ.get("EVENKEEL_TOKEN"))
    try:
        match sys.argv[1:]:
            case ["append", key, value]:
                print(client.append(key, value))
            case ["read", key]:
                for record in client.read(key):
                    print(record["offset"], record["value"])
            case _:
                sys.exit(__doc__)
    except (NotRun, OutcomeUnknown, Refused) as error:
        sys.exit(f"{error}\n{error.__doc__}")


if __name__ == "__main__":
    main()
