"""The log of one shard on disk. Each line has a checksum and a record, and the number of a line is its offset."""
import bisect, fcntl, json, os, sys, zlib
from array import array

# The agent's limits on keys and values keep a record below this, even if JSON escapes every byte.
MAX_RECORD_BYTES = 512 * 1024
# A read returns this much of the file, or one record if that is larger.
PAGE_BYTES = 256 * 1024
LOAD_STEP_BYTES = 4 * 1024 * 1024


def line_of(text):
    return b"%08x %s\n" % (zlib.crc32(text), text)


def is_intact(line):
    return line == line_of(line[9:-1])


class LogFile:
    """Counts a record only once it is synced. The caller makes one call at a time."""

    def __init__(self, directory):
        self.directory = directory
        self.file = open(os.path.join(directory, "records"), "a+b", buffering=0)
        self.epochs = array("q")  # This has the epoch of each record. Epochs never fall.
        self.starts = array("q", [0])  # This has the first byte of each record, and then the size of the log.

    @property
    def end(self):
        return len(self.epochs)

    @property
    def size(self):
        return self.starts[-1]

    def epoch_before(self, offset):
        return self.epochs[offset - 1] if offset > 0 else 0

    def end_of_epoch(self, epoch):
        """Returns the number of records from this epoch and earlier ones."""
        return bisect.bisect_right(self.epochs, epoch)

    def load_step(self):
        """Loads the next part of the file, and returns whether that was the last. Steps let the agent abort a long load."""
        # The process of an earlier agent may not have ended yet.
        fcntl.flock(self.file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        goal = self.size + LOAD_STEP_BYTES
        with open(self.file.name, "rb") as reader:
            reader.seek(self.size)
            lines = iter(lambda: reader.readline(MAX_RECORD_BYTES), b"")
            for line in lines:
                if not is_intact(line):
                    break
                self._count(json.loads(line[9:]), line)
                if self.size >= goal:
                    return False
            # A crash tears only the last write, which nobody has counted. Records after the damage may be acknowledged.
            if any(map(is_intact, lines)):
                raise OSError(f"{self.file.name} is damaged at byte {self.size}")
            if (torn := reader.tell() - self.size) > 0:
                print(f"{self.file.name} ends in {torn} torn bytes, which are cut off", file=sys.stderr)
        # This drops a torn write. It also syncs the records that a killed process has left only in the kernel's cache.
        self.truncate(self.end)
        directory = os.open(self.directory, os.O_RDONLY)
        try:
            os.fsync(directory)
        finally:
            os.close(directory)
        return True

    def append(self, records):
        lines = [line_of(json.dumps(record, separators=(",", ":")).encode()) for record in records]
        if any(len(line) > MAX_RECORD_BYTES for line in lines):
            raise ValueError(f"a record may take at most {MAX_RECORD_BYTES} bytes")
        try:
            rest = b"".join(lines)
            while rest:
                rest = rest[self.file.write(rest) :]
            os.fsync(self.file.fileno())
        except OSError:
            # After a failed sync, the cache may show bytes that the disk lacks, so the next load must not find them.
            with self.file:
                self.file.truncate(self.size)
            raise
        for record, line in zip(records, lines):
            self._count(record, line)

    def truncate(self, end):
        try:
            self.file.truncate(self.starts[end])
            os.fsync(self.file.fileno())
        except OSError:
            self.file.close()
            raise
        del self.epochs[end:], self.starts[end + 1 :]

    def read(self, offset):
        """Returns a page of records from the offset on."""
        if offset >= self.end:
            return []
        start = self.starts[offset]
        stop = max(offset + 1, bisect.bisect_right(self.starts, start + PAGE_BYTES) - 1)
        lines = os.pread(self.file.fileno(), self.starts[stop] - start, start).splitlines(keepends=True)
        if len(lines) != stop - offset or not all(map(is_intact, lines)):
            self.file.close()
            raise OSError(f"{self.file.name} is damaged after byte {start}")
        return [json.loads(line[9:]) for line in lines]

    def _count(self, record, line):
        self.epochs.append(record["epoch"])
        self.starts.append(self.size + len(line))
