"""etcdctl, plain JSON, etcd3gw and aetcd against the directory in ETCDCTL_ENDPOINTS."""

import base64
import concurrent.futures
import http.client
import json
import os
import signal
import subprocess
import unittest

import aetcd
import etcd3gw
import grpc

ENDPOINTS = os.environ.pop("ETCDCTL_ENDPOINTS").split(",")
HOST, PORT = ENDPOINTS[-1].split(":")
os.environ.update(ETCDCTL_API="3", no_proxy="*")


def etcdctl(line, stdin="", at=ENDPOINTS[-1]):
    flags = [f"--endpoints={at}", "--dial-timeout=60s", "--command-timeout=60s"]
    command = ["etcdctl", *flags, *line.split()]
    done = subprocess.run(command, input=stdin, text=True, capture_output=True, check=False)
    return " ".join((done.stdout if done.returncode == 0 else done.stderr).split())


def b64(text):
    return base64.b64encode(text.encode()).decode()


def post(path, body, **headers):
    connection = http.client.HTTPConnection(HOST, int(PORT))
    text = body if isinstance(body, bytes) else json.dumps(body)
    connection.request("POST", f"/v3/{path}", text, headers)
    return connection.getresponse()


def call(path, **body):
    return json.load(post(path, body))


def result(stream):
    return json.loads(stream.readline())["result"]


class Etcdctl(unittest.TestCase):
    def test_every_node_shows_what_another_acknowledged(self):
        for number, at in enumerate(ENDPOINTS * 2):
            self.assertEqual(etcdctl(f"put seen {number}", at=at), "OK")
            for other in ENDPOINTS:
                self.assertEqual(etcdctl("get seen", at=other), f"seen {number}")

    def test_refusals_have_etcds_words(self):
        many = "".join(f"put k{n} v\n" for n in range(129))
        for line, stdin, words in [
            ("get k --rev=99999", "", "mvcc: required revision is a future revision"),
            ("txn", "\nput d 1\ndel d\n\n\n", "duplicate key given in txn request"),
            ("txn", f"\n{many}\n\n", "too many operations in txn request"),
            ("put k", "v" * 1_600_000, "request is too large"),
            ("put k v --lease=5", "", "requested lease not found"),
        ]:
            self.assertIn(f"Error: etcdserver: {words}", etcdctl(line, stdin))

    def test_leases_and_locks(self):
        lease = etcdctl("lease grant 600").split()[1]
        etcdctl(f"put --lease={lease} leased v")
        self.assertIn("attached keys([leased])", etcdctl(f"lease timetolive {lease} --keys"))
        self.assertIn("TTL(600)", etcdctl(f"lease keep-alive --once {lease}"))
        etcdctl(f"lease revoke {lease}")
        self.assertEqual(etcdctl("get leased"), "")
        self.assertEqual(etcdctl("lock mutex echo inside"), "inside")

    def test_there_are_no_users_or_roles(self):
        self.assertEqual((etcdctl("user list"), etcdctl("role list")), ("", ""))
        self.assertEqual(etcdctl("auth disable"), "Authentication Disabled")

    def test_members_agree(self):
        revision = call("kv/put", key=b64("hashed"))["header"]["revision"]
        self.assertEqual({etcdctl("get hashed", at=at) for at in ENDPOINTS}, {"hashed"})
        hashes = json.loads(etcdctl(f"endpoint hashkv --cluster --rev={revision} -w json"))
        self.assertEqual([it["Endpoint"] for it in hashes], [f"http://{at}" for at in ENDPOINTS])
        self.assertEqual(len({it["HashKV"]["hash"] for it in hashes}), 1)


class Json(unittest.TestCase):
    def test_errors(self):
        for path, body, status, code in [
            ("kv/put", {}, 400, 3),
            ("kv/put", {"key": "no base64!"}, 400, 3),
            ("kv/put", {"key": "YQ==", "value": "v" * 20_000_000}, 400, 3),
            ("kv/range", b"{", 400, 3),
            ("lease/revoke", {"ID": "5"}, 404, 5),
            ("auth/authenticate", {"name": "a"}, 400, 9),
        ]:
            response = post(path, body)
            self.assertEqual((response.status, json.load(response)["code"]), (status, code))
        self.assertEqual(post("kv/put", {"key": "YQ=="}, Origin="null").status, 403)
        self.assertEqual(post("kv/put", b'\xef\xbb\xbf{"key":"YQ=="}\r\n').status, 200)

    def test_defragment_has_no_header_as_in_etcd(self):
        self.assertEqual(call("maintenance/defragment"), {})

    def test_a_large_revision_is_split_only_on_request(self):
        for name in "ab":
            call("kv/put", key=b64(f"large/{name}"), value=b64("v" * 900_000))
        span = {"key": b64("large/"), "rangeEnd": b64("large0")}
        revision = call("kv/deleterange", **span)["header"]["revision"]
        for fragment, sizes in [(False, [2]), (True, [1, 1])]:
            create = {**span, "start_revision": revision, "prev_kv": True, "fragment": fragment}
            stream = post("watch", {"create_request": create})
            self.assertTrue(result(stream)["created"])
            self.assertEqual([len(result(stream)["events"]) for _ in sizes], sizes)
        call("kv/compaction", revision=revision)
        stream = post("watch", {"create_request": {**span, "start_revision": 1}})
        self.assertEqual([result(stream).get("compact_revision") for _ in "12"], [None, revision])

    def test_election(self):
        name, (first, second) = b64("vote"), (call("lease/grant", TTL=600)["ID"] for _ in "12")
        leader = call("election/campaign", name=name, lease=first, value=b64("1"))["leader"]
        stream = post("election/observe", {"name": name})
        again = call("election/campaign", name=name, lease=first, value=b64("1"))
        self.assertEqual(again["leader"], leader)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            rival = pool.submit(call, "election/campaign", name=name, lease=second, value=b64("3"))
            call("election/proclaim", leader=leader, value=b64("2"))
            self.assertFalse(rival.done())
            call("election/resign", leader=leader)
            self.assertEqual(rival.result()["leader"]["lease"], second)
        self.assertEqual([result(stream)["kv"]["value"] for _ in "123"], [*map(b64, "123")])
        self.assertEqual(call("election/proclaim", leader=leader)["error"], "election: not leader")

    def test_a_lock_is_not_granted_on_a_lease_that_has_ended(self):
        held = call("lock/lock", name=b64("door"))["key"]
        lease = call("lease/grant", TTL=600)["ID"]
        queue = post("watch", {"create_request": {"key": b64(f"door/{int(lease):x}")}})
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiter = pool.submit(call, "lock/lock", name=b64("door"), lease=lease)
            self.assertEqual(["events" in result(queue) for _ in "12"], [False, True])
            call("lease/revoke", ID=lease)
            call("lock/unlock", key=held)
            self.assertEqual(waiter.result()["error"], "mutex: session is expired")

    def test_etcd3gw(self):
        client = etcd3gw.client(host=HOST, port=int(PORT))
        events, cancel = client.watch("gw")
        lease = client.lease(ttl=600)
        self.assertTrue(client.create("gw", "1", lease=lease))
        self.assertFalse(client.replace("gw", "0", "2"))
        self.assertEqual((lease.keys(), lease.refresh(), lease.revoke()), ([b"gw"], 600, True))
        self.assertEqual([next(events).get("type") for _ in "12"], [None, "DELETE"])
        cancel()


class Aetcd(unittest.IsolatedAsyncioTestCase):
    async def test_the_health_check_of_grpc_says_serving(self):
        async with grpc.aio.insecure_channel(ENDPOINTS[-1]) as channel:
            check = channel.unary_unary("/grpc.health.v1.Health/Check")
            self.assertEqual(await check(b""), b"\x08\x01")

    async def test_keys_watches_and_leases(self):
        async with aetcd.Client(HOST, int(PORT)) as client:
            watch = await client.watch_prefix(b"aio/")
            lease = await client.lease(600)
            await client.put(b"aio/k", b"v", lease=lease)
            self.assertEqual((await client.get(b"aio/k")).value, b"v")
            self.assertEqual((await anext(aiter(watch))).kv.key, b"aio/k")
            self.assertEqual((await lease.refresh()).TTL, 600)
            await watch.cancel()
            async with client.lock(b"aio") as lock:
                self.assertTrue(await lock.is_acquired())


if __name__ == "__main__":
    signal.alarm(300)
    unittest.main(warnings="ignore")
