"""Uses MinIO's SDK against $ENDPOINT, in buckets whose names start with $BUCKET."""
import io
import json
import os
import threading
import unittest
from datetime import datetime, timedelta, timezone
from pathlib import Path

import urllib3
from minio import Minio, S3Error
from minio.commonconfig import ENABLED, GOVERNANCE, ComposeSource, CopySource, Filter, Tags
from minio.credentials import AssumeRoleProvider
from minio.datatypes import PostPolicy
from minio.deleteobjects import DeleteObject
from minio.lifecycleconfig import Expiration, LifecycleConfig, Rule
from minio.notificationconfig import NotificationConfig, QueueConfig, SuffixFilterRule
from minio.objectlockconfig import DAYS, ObjectLockConfig
from minio.retention import Retention
from minio.sse import SseCustomerKey, SseS3
from minio.sseconfig import Rule as SseRule, SSEConfig
from minio.versioningconfig import VersioningConfig

ENDPOINT = os.environ["ENDPOINT"]
KEYS = os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
SCHEME, HOST = ENDPOINT.split("://")
SECURE = SCHEME == "https"
LARGE = Path("up/large").read_bytes()
client = Minio(HOST, *KEYS, secure=SECURE)
http = urllib3.PoolManager()


def policy(bucket, **more):
    statement = {"Effect": "Allow", "Action": ["s3:GetObject"], **more}
    statement["Resource"] = [f"arn:aws:s3:::{bucket}/open/*"]
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


class Sdk(unittest.TestCase):
    def setUp(self):
        name = self.id().split("_")[-1]
        self.b = f"{os.environ['BUCKET']}-{name}"
        client.make_bucket(self.b, object_lock=name == "lock")

    def put(self, key, data=b"text", **more):
        return client.put_object(self.b, key, io.BytesIO(data), len(data), **more)

    def get(self, key, **more):
        return client.get_object(self.b, key, **more).data

    def test_objects(self):
        b, key, tags = self.b, "a b+c&é%.txt", Tags.new_object_tags()
        tags["a"] = "x y"
        self.put(key, metadata={"Colour": "red"}, tags=tags)
        self.assertEqual(client.stat_object(b, key).metadata["x-amz-meta-colour"], "red")
        self.assertEqual(client.get_object_tags(b, key), tags)
        client.put_object(b, "large", io.BytesIO(LARGE), -1, part_size=5 << 20)
        client.copy_object(b, "copy", CopySource(b, key))
        client.compose_object(b, "both", [ComposeSource(b, "large"), ComposeSource(b, "copy")])
        self.assertTrue(self.get("both") == LARGE + b"text")
        self.assertEqual(self.get("copy", offset=1, length=2), b"ex")
        names = [one.object_name for one in client.list_objects(b, recursive=True)]
        self.assertEqual(names, [key, "both", "copy", "large"])
        self.assertEqual(list(client.remove_objects(b, map(DeleteObject, names))), [])
        client.remove_bucket(b)
        self.assertFalse(client.bucket_exists(b))

    def test_urls(self):
        b = self.b
        http.request("PUT", client.presigned_put_object(b, "open/a"), body=b"put")
        self.assertEqual(http.request("GET", client.presigned_get_object(b, "open/a")).data, b"put")
        form = PostPolicy(b, datetime.now(timezone.utc) + timedelta(hours=1))
        form.add_equals_condition("key", "form")
        fields = {**client.presigned_post_policy(form), "key": "form", "file": ("f", b"posted")}
        self.assertEqual(http.request("POST", f"{ENDPOINT}/{b}", fields=fields).status, 204)
        self.assertEqual(self.get("form"), b"posted")
        client.set_bucket_policy(b, policy(b, Principal={"AWS": "*"}))
        self.assertEqual(http.request("GET", f"{ENDPOINT}/{b}/open/a").data, b"put")
        client.delete_bucket_policy(b)
        self.assertEqual(http.request("GET", f"{ENDPOINT}/{b}/open/a").status, 403)

    def test_settings(self):
        b, arn = self.b, "arn:minio:sqs::PRIMARY:webhook"
        client.set_bucket_versioning(b, VersioningConfig(ENABLED))
        first = self.put("a", b"1")
        self.put("a", b"2")
        self.assertEqual(self.get("a", version_id=first.version_id), b"1")
        self.assertEqual(len(list(client.list_objects(b, include_version=True))), 2)
        rule = Rule(ENABLED, rule_filter=Filter(prefix=""), expiration=Expiration(days=3))
        client.set_bucket_lifecycle(b, LifecycleConfig([rule]))
        self.assertEqual(client.get_bucket_lifecycle(b).rules[0].expiration.days, 3)
        queue = QueueConfig(
            queue=arn, events=["s3:ObjectCreated:*"], suffix_filter_rule=SuffixFilterRule(".jpg")
        )
        client.set_bucket_notification(b, NotificationConfig(queue_config_list=[queue]))
        self.assertEqual(client.get_bucket_notification(b).queue_config_list[0].queue, arn)
        client.delete_bucket_notification(b)
        self.assertFalse(client.get_bucket_notification(b).queue_config_list)

    def test_lock(self):
        b = self.b
        client.set_object_lock_config(b, ObjectLockConfig(GOVERNANCE, 1, DAYS))
        self.assertEqual(client.get_object_lock_config(b).duration, 1)
        version = self.put("a").version_id
        until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=2)
        client.set_object_retention(b, "a", Retention(GOVERNANCE, until))
        self.assertEqual(client.get_object_retention(b, "a").retain_until_date, until)
        self.assertFalse(client.is_object_legal_hold_enabled(b, "a"))
        client.enable_object_legal_hold(b, "a")
        self.assertTrue(client.is_object_legal_hold_enabled(b, "a"))
        with self.assertRaisesRegex(S3Error, "AccessDenied"):
            client.remove_object(b, "a", version_id=version)

    def test_encryption(self):
        b = self.b
        self.assertIsNone(client.get_bucket_encryption(b))
        self.put("a", LARGE, sse=SseS3())
        self.assertTrue(self.get("a") == LARGE)
        client.set_bucket_encryption(b, SSEConfig(SseRule.new_sse_s3_rule()))
        self.assertEqual(self.put("b").http_headers["x-amz-server-side-encryption"], "AES256")
        if SECURE:  # The SDK sends a key only over HTTPS.
            key = SseCustomerKey(os.urandom(32))
            self.put("c", LARGE, sse=key)
            client.copy_object(b, "d", CopySource(b, "c", ssec=key), sse=key)
            self.assertTrue(self.get("d", ssec=key) == LARGE)

    def test_listen(self):
        done = threading.Event()

        def write():  # The SDK does not say when it has begun to listen.
            while not done.wait(0.2):
                self.put("a.txt")
                self.put("a.jpg")

        writer = threading.Thread(target=write)
        writer.start()
        try:
            with client.listen_bucket_notification(self.b, suffix=".jpg") as events:
                [record] = next(events)["Records"]
        finally:
            done.set()
            writer.join()
        self.assertEqual(record["eventName"], "s3:ObjectCreated:Put")
        self.assertEqual(record["s3"]["object"]["key"], "a.jpg")

    def test_sts(self):
        self.put("open/a")
        self.put("b")
        provider = AssumeRoleProvider(
            sts_endpoint=ENDPOINT, access_key=KEYS[0], secret_key=KEYS[1], policy=policy(self.b)
        )
        session = Minio(HOST, credentials=provider, secure=SECURE, region="us-east-1")
        self.assertEqual(session.get_object(self.b, "open/a").data, b"text")
        with self.assertRaisesRegex(S3Error, "AccessDenied"):
            session.get_object(self.b, "b")


unittest.main(warnings="ignore")
