"""Prints what the server at ADDRESS replies to MinIO's admin client, without times and texts."""
import io
import json
import os

from minio import Minio, MinioAdmin
from minio.credentials import StaticProvider
from minio.error import MinioAdminException, S3Error

ADDRESS = os.environ["ADDRESS"]
ROOT = os.environ["MINIO_ROOT_USER"], os.environ["MINIO_ROOT_PASSWORD"]
BOB = "bob", "bob-secret"
SERVICE = "service", "service-secret"


def admin_of(keys):
    return MinioAdmin(endpoint=ADDRESS, credentials=StaticProvider(*keys), secure=False)


def s3_of(keys):
    return Minio(ADDRESS, access_key=keys[0], secret_key=keys[1], secure=False, region="us-east-1")


def normal(value):
    if isinstance(value, str) and value.startswith("{"):
        value = json.loads(value)
    if isinstance(value, list):
        return sorted(map(normal, value), key=json.dumps)
    if not isinstance(value, dict):
        return value
    times = ("updatedAt", "timestamp")
    return {name: normal(one) for name, one in sorted(value.items()) if name not in times}


def show(call, *args, pick=lambda reply: reply, **more):
    try:
        text = call(*args, **more)
        result = normal(pick(json.loads(text))) if text else "ok"
    except MinioAdminException as error:
        result = [error._code, json.loads(error._body)["Code"]]
    print(call.__name__, json.dumps(args), "=>", json.dumps(result))


def policy(*statements):
    def statement(effect, actions, resource):
        return {"Effect": effect, "Action": actions.split(), "Resource": ["arn:aws:s3:::" + resource]}

    return {"Version": "2012-10-17", "Statement": [statement(*one) for one in statements]}


def show_rights(title, keys):
    s3 = s3_of(keys)

    def attempt(call):
        try:
            call()
            return "ok"
        except S3Error as error:
            return error.code

    calls = [
        lambda: list(s3.list_objects("photos")),
        lambda: s3.get_bucket_versioning("photos"),
        lambda: s3.get_object("photos", "cat").read(),
        lambda: s3.get_object("photos", "cat", version_id=version).read(),
        lambda: s3.put_object("photos", "new", io.BytesIO(b"x"), 1),
        lambda: s3.remove_object("photos", "new", version_id="null"),
        lambda: s3.get_object("other", "cat").read(),
        lambda: print([one.name for one in s3.list_buckets()], end=" "),
    ]
    print(title, "=>", [attempt(call) for call in calls])


admin = admin_of(ROOT)
root = s3_of(ROOT)
root.make_bucket("photos", object_lock=True)
root.make_bucket("other")
version = root.put_object("photos", "cat", io.BytesIO(b"cat"), 3).version_id
root.put_object("other", "cat", io.BytesIO(b"cat"), 3)

show(admin.info, pick=lambda info: [info["mode"], str(info["backend"]["onlineDisks"])])
show(admin.policy_list)
show(admin.user_add, "bob", "short")
show(admin.user_add, *ROOT)
show(admin.user_add, *BOB)
show_rights("no policy", BOB)
for call in admin.user_info, admin.user_enable, admin.user_remove, admin.group_info, admin.group_enable:
    show(call, "nobody")
for call in admin.policy_info, admin.policy_remove, admin.delete_service_account, admin.bucket_quota_get:
    show(call, "nothing")
show(admin.policy_add, "wrong", policy=policy(("Allow", "s3:GetObjekt", "*")))
show(admin.policy_set, "nothing", user="bob")
show(admin.policy_set, "readonly", user="nobody")
show(admin.policy_set, "readonly", user=ROOT[0])

for name in "readonly", "writeonly", "diagnostics", "readwrite", "consoleAdmin":
    admin.policy_set(name, user="bob")
    show_rights(name, BOB)
    show(admin_of(BOB).group_list, pick=lambda groups: groups or [])
for statements in [
    [("Allow", "s3:*", "photos/*")],
    [("Allow", "s3:*", "photos")],
    [("Allow", "s3:ListBucket s3:GetObject s3:DeleteObject", "photos/*")],
    [("Allow", "s3:*", "*"), ("Deny", "s3:*", "photos/*")],
    [("Allow", "s3:*", "*"), ("Deny", "s3:GetObject s3:DeleteObject s3:ListBucket", "photos/*")],
    [("Allow", "s3:*", "*/*")],
]:
    admin.policy_add("app", policy=policy(*statements))
    admin.policy_set("app", user="bob")
    show_rights(statements, BOB)
show(admin.policy_info, "app")
show(admin.policy_remove, "app")

show(admin.group_add, "team", ["nobody"])
show(admin.group_add, "team", ["bob"])
show(admin.policy_add, "no-delete", policy=policy(("Deny", "s3:DeleteObject", "*")))
for _ in range(2):
    show(admin.attach_policy, ["no-delete"], group="team")
show(admin.attach_policy, ["nothing"], user="bob")
show(admin.detach_policy, ["readonly"], user="bob")
show(admin.group_info, "team")
show(admin.user_list)
show(admin.get_policy_entities, ["bob"], ["team"], ["app"])
show_rights("in a group", BOB)
show(admin.group_disable, "team")
show_rights("in a disabled group", BOB)
show(admin.group_remove, "team")
show(admin.group_remove, "team", ["bob"])
show(admin.group_remove, "team")

limit = policy(("Allow", "s3:GetObject s3:ListBucket", "photos/*"))
own = dict(access_key=SERVICE[0], secret_key=SERVICE[1], policy=limit, name="n", description="d")
for _ in range(2):
    show(admin_of(BOB).add_service_account, **own)
show_rights("service account", SERVICE)
show(admin.get_service_account, "service")
show(admin.list_service_account, "bob")
show(admin.user_info, "service")
show(admin.user_disable, "bob")
show_rights("disabled", BOB)
show_rights("of a disabled user", SERVICE)
show(admin.user_enable, "bob")
show(admin.update_service_account, access_key="service", status="off", policy=limit)
show_rights("disabled service account", SERVICE)
show(admin.user_remove, "bob")
show(admin.delete_service_account, "service")

for size in 1000, 0:
    show(admin.bucket_quota_set, "other", size)
    show(admin.bucket_quota_get, "other", pick=lambda reply: reply["quota"])
print("done")
