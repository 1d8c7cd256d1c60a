"""One copy of a shard. It stands by, leads or follows, as the agent tells it."""
import contextlib, sys, threading, time
from dataclasses import dataclass, field

from log_file import LogFile
from wire import Refusal, connect

# A leader holds a fetch this long if it has no new records. That must be well below wire.SILENCE_S.
FETCH_WAIT_S = 0.5
PROGRESS_WAIT_S = 0.1
RECONNECT_S = 0.1


@dataclass
class Leading:
    epoch: int
    # Both go by a follower's name. They have its synced offset, and the number of its newest connection.
    offsets: dict = field(default_factory=dict)
    connections: dict = field(default_factory=dict)


@dataclass
class Following:
    leader: dict
    has_matched: bool = False
    has_caught_up: bool = False


class ShardCopy:
    def __init__(self, shard, name, directory, login):
        self.shard, self.name, self.login = shard, name, login
        self.log = LogFile(directory)
        self.is_loaded = False
        # Each change of role makes a new object, so a thread that has waited can tell whether its role is over.
        self.role = None
        # This is the lock of the log and the role. Each copy has its own, so that no sync holds up another shard.
        self.changed = threading.Condition()

    @contextlib.contextmanager
    def _locked(self):
        with self.changed:
            # The file also closes after an error of the disk. The agent's next call then fails, and it reopens the copy.
            if self.log.file.closed:
                raise Refusal(f"the copy of {self.shard} is closed")
            yield

    def _take_role(self, role):
        self.role = role
        self.changed.notify_all()

    def _leading(self, epoch=None):
        if not isinstance(self.role, Leading) or epoch not in (None, self.role.epoch):
            raise Refusal(f"this copy does not lead {self.shard}, or leads it in another epoch")
        return self.role

    # The agent calls the following methods.

    def load(self):
        with self._locked():
            self.is_loaded = self.log.load_step()
            return {"isLoaded": self.is_loaded, "bytes": self.log.size}

    def position(self, peer=None):
        if peer is not None:
            with connect(peer, self.shard, self.login) as ask:
                return ask(method="position")
        with self._locked():
            return {"epoch": self.log.epoch_before(self.log.end), "end": self.log.end}

    def stand_by(self):
        with self._locked():
            self._take_role(None)

    def lead(self, epoch):
        with self._locked():
            last_epoch = self.log.epoch_before(self.log.end)
            if epoch < last_epoch:
                raise Refusal(f"the log already has the later epoch {last_epoch}")
            # A record without a key stores the epoch. Without it, an old leader's unacknowledged records would seem newer.
            if epoch > last_epoch:
                self.log.append([{"epoch": epoch}])
            if isinstance(self.role, Leading):
                self.role.epoch = epoch
            else:
                self.role = Leading(epoch)
            self.changed.notify_all()

    def follow(self, leader):
        with self._locked():
            self._take_role(Following(leader))
            threading.Thread(target=self._keep_copying, args=(self.role,), daemon=True).start()

    def status(self):
        with self._locked():
            has_caught_up = isinstance(self.role, Following) and self.role.has_caught_up
            return {"hasCaughtUp": has_caught_up, "bytes": self.log.size}

    def progress(self, awaited):
        with self._locked():
            offsets, end = self._leading().offsets, self.log.end
            self.changed.wait_for(lambda: sum(offset >= end for offset in offsets.values()) >= awaited, PROGRESS_WAIT_S)
            return {"end": end, "followers": dict(offsets)}

    def append(self, epoch, key, value):
        with self._locked():
            self._leading(epoch)
            self.log.append([{"epoch": epoch, "key": key, "value": value}])
            self.changed.notify_all()
            return {"offset": self.log.end - 1}

    def read(self, epoch, start, key=None):
        """Returns a page that may have unacknowledged records. The agent holds it back until they are acknowledged."""
        with self._locked():
            self._leading(epoch)
            page = self.log.read(start)
            records = [
                {"offset": offset, "key": record["key"], "value": record["value"]}
                for offset, record in enumerate(page, start)
                if "key" in record and key in (None, record["key"])
            ]
            return {"records": records, "next": start + len(page), "end": self.log.end}

    def close(self):
        with self.changed:
            self._take_role(None)
            self.log.file.close()

    # The following methods are the leader's side of replication.

    def fetch(self, connection, follower, epoch, end, wait):
        """Notes how far a follower has synced, and returns its next records, or where its log parts from this one."""
        with self._locked():
            role = self._leading()
            if epoch > role.epoch:
                raise Refusal("this leader is stale, since the follower has a later epoch")
            # A late fetch on an old connection may describe files that the follower has dropped since.
            if connection < role.connections.get(follower, 0):
                raise Refusal("the follower has a newer connection")
            role.connections[follower] = connection
            # One leader writes all records of an epoch, so logs with the same epoch at one offset are equal up to there.
            if not 0 <= end <= self.log.end or self.log.epoch_before(end) != epoch:
                role.offsets.pop(follower, None)
                shared_end = self.log.end_of_epoch(epoch)
                return {"parted": {"epoch": self.log.epoch_before(shared_end), "end": shared_end}}
            role.offsets[follower] = end
            self.changed.notify_all()
            if wait:
                self.changed.wait_for(lambda: self.role is not role or self.log.end > end, FETCH_WAIT_S)
            if self.role is not role:
                raise Refusal("this copy has stopped leading")
            return {"records": self.log.read(end), "end": self.log.end}

    def disconnect(self, connection):
        with self.changed:
            if isinstance(self.role, Leading):
                for follower, newest in self.role.connections.items():
                    if newest == connection:
                        self.role.offsets.pop(follower, None)

    # The following methods are the follower's side.

    def _keep_copying(self, role):
        last_complaint = None
        while self.role is role:
            try:
                with connect(role.leader, self.shard, self.login) as ask:
                    while self.role is role:
                        self._copy_page(role, ask)
            except (OSError, ValueError, Refusal) as error:
                if self.role is role and str(error) != last_complaint:
                    print(f"{self.shard} cannot copy from {role.leader['address']}: {error}", file=sys.stderr)
                last_complaint = str(error)
                time.sleep(RECONNECT_S)

    def _copy_page(self, role, ask):
        with self._locked():
            if self.role is not role:
                return
            # The position covers only synced records, so the next fetch is also the acknowledgement of the last page.
            position = self.position()
        answer = ask(method="fetch", follower=self.name, wait=role.has_caught_up, **position)
        with self._locked():
            if self.role is not role:
                return
            if parted := answer.get("parted"):
                # Before each `follow`, the library sets aside what a leader may have lost. A later cut would bypass that.
                if role.has_matched:
                    raise Refusal("the leader's history has changed, so this copy waits to be told to follow again")
                # This log may lack the leader's epoch too. The next fetch then goes back further.
                self.log.truncate(min(parted["end"], self.log.end_of_epoch(parted["epoch"]), self.log.end - 1))
                return
            role.has_matched = True
            if answer["records"]:
                self.log.append(answer["records"])
            role.has_caught_up |= self.log.end >= answer["end"]
