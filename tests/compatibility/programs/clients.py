"""Writes and watches with etcd3 (gRPC) or etcd3gw (JSON), and checks that nothing was lost.

Usage: clients.py LIBRARY STOP_FILE PORT...
Prints a line for each acknowledged write, and the verdict once STOP_FILE exists. After that it
prints each key that is written below change/, whichever server fails.
"""

import functools
import itertools
import os
import sys
import threading
import time

library, stop_file, *ports = sys.argv[1:]
prefix = f"{library}/"
# Too large for one chunk of 64 KiB as base64. etcd3gw parses each chunk alone.
VALUE = "v" * 60_000
# Without these, or a time limit for etcd3gw, a watch would wait forever for a silent server.
KEEPALIVE = [
    ("grpc.keepalive_time_ms", 5000),
    ("grpc.keepalive_timeout_ms", 5000),
    ("grpc.http2.max_pings_without_data", 0),
]


class Grpc:
    def __init__(self, port, timeout=30):
        import etcd3

        self.client = etcd3.client("127.0.0.1", port, timeout=timeout, grpc_options=KEEPALIVE)
        # It has no option to demand a leader.
        self.client.watcher._metadata = [("hasleader", "true")]

    def basics(self):
        client, ops = self.client, self.client.transactions
        assert client.put_if_not_exists("grpc", "one")
        assert client.transaction([ops.value("grpc") == "one"], [ops.put("grpc", "two")], [])[0]
        assert len(list(client.members)) == 3 and client.status().leader is not None

    def events(self, prefix, revision):
        # A client that isn't closed goes on calling its server without a pause.
        with self.client:
            for event in self.client.watch_prefix(prefix, start_revision=revision)[0]:
                yield event.key.decode(), event.mod_revision


class Gateway:
    def __init__(self, port, timeout=30):
        from etcd3gw.client import Etcd3Client

        self.port = port
        self.client = Etcd3Client("127.0.0.1", port, api_path="/v3/")
        # Its option `timeout` has no effect.
        session = self.client.session
        session.request = functools.partial(session.request, timeout=timeout)

    def basics(self):
        assert self.client.create("gateway", "one") and self.client.replace("gateway", "one", "two")
        assert len(self.client.members()) == 3
        with self.client.lock("gateway-lock") as lock:
            assert lock.is_acquired() and lock.refresh() > 0

    def events(self, prefix, revision):
        from etcd3gw.utils import _increment_last_byte
        from etcd3gw.watch import Watcher

        # Its own iterator would wait forever after a lost connection.
        events = []
        self.client.session.headers["Grpc-Metadata-Hasleader"] = "true"
        end = _increment_last_byte(prefix)
        watcher = Watcher(self.client, prefix, events.append, range_end=end, start_revision=revision)
        while events or not watcher._response.raw.closed:
            if not events:
                time.sleep(0.02)
                continue
            pair = events.pop(0)["kv"]
            yield pair["key"].decode(), int(pair["mod_revision"])


Client = Grpc if library == "etcd3" else Gateway
seen = []


def watch(ports, prefix, on_key):
    """Neither library moves to another server or resumes by itself."""
    revision = 0
    for port in itertools.cycle(ports):
        try:
            for key, revision in Client(int(port), timeout=10).events(prefix, revision + 1):
                on_key(key)
        except Exception:
            pass
        time.sleep(0.1)


first = Client(int(ports[0]))
first.basics()
lease = first.client.lease(60)
first.client.put(f"{library}-leased", "v", lease=lease)
lease.refresh()
lease.revoke()
assert not any(first.client.get(f"{library}-leased"))

for port in ports:
    seen.append([])
    threading.Thread(target=watch, args=([port], prefix, seen[-1].append), daemon=True).start()

acknowledged = []
clients = itertools.cycle([Client(int(port)).client for port in ports])
for number in itertools.count():
    if os.path.exists(stop_file):
        break
    try:
        next(clients).put(f"{prefix}{number}", VALUE)
        acknowledged.append(f"{prefix}{number}")
        print("acknowledged", flush=True)
    except Exception:
        pass
    time.sleep(0.05)

for keys in seen:
    while acknowledged[-1] not in keys:
        time.sleep(0.1)
    assert len(keys) == len(set(keys)), "an event came twice"
    assert set(acknowledged) <= set(keys), "an event is missing"
print("nothing was lost", flush=True)
watch(ports, "change/", functools.partial(print, flush=True))
