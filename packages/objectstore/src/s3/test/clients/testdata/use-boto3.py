"""Uses a new bucket with the default settings of boto3. The environment names the endpoint."""
import io
import os
import sys

import boto3
import urllib3
from botocore.exceptions import ClientError

s3 = boto3.client("s3")
http = urllib3.PoolManager(ca_certs=os.environ["AWS_CA_BUNDLE"])
bucket = sys.argv[1]


def read(key, **more):
    return s3.get_object(Bucket=bucket, Key=key, **more)["Body"].read()


def refusal(call, **arguments):
    try:
        call(Bucket=bucket, **arguments)
    except ClientError as error:
        return error.response["Error"]["Code"]


s3.create_bucket(Bucket=bucket)
keys = ["a b+c%/é", "dir/", "dir/x", "empty"]
for key in keys:
    s3.put_object(Bucket=bucket, Key=key, Body=b"" if key == "empty" else key.encode())
assert read(keys[0]) == keys[0].encode() and read("empty") == b""
assert read("dir/x", Range="bytes=-1") == b"x"
assert refusal(s3.get_object, Key="missing") == "NoSuchKey"
assert refusal(s3.put_object, Key="empty", Body=b"x", IfNoneMatch="*") == "PreconditionFailed"
for operation in ["list_objects", "list_objects_v2"]:
    pages = s3.get_paginator(operation).paginate(Bucket=bucket, PaginationConfig={"PageSize": 1})
    assert [item["Key"] for page in pages for item in page["Contents"]] == keys

large = os.urandom(9_000_000)
s3.upload_fileobj(io.BytesIO(large), bucket, "large", ExtraArgs={"Metadata": {"a": "b"}})
head = s3.head_object(Bucket=bucket, Key="large")
assert head["ETag"].endswith('-2"') and head["Metadata"] == {"a": "b"}
s3.copy({"Bucket": bucket, "Key": "large"}, bucket, "copy")
downloaded = io.BytesIO()
s3.download_fileobj(bucket, "copy", downloaded)
assert downloaded.getvalue() == large

names = {"Bucket": bucket, "Key": "by url+é"}
url = s3.generate_presigned_url("put_object", {**names, "ContentType": "a/b", "ACL": "private"})
response = http.request("PUT", url, body=b"sent", headers={"Content-Type": "a/b"})
assert response.status == 200, response.data
url = s3.generate_presigned_url("get_object", {**names, "ResponseContentLanguage": "fr"})
assert http.request("GET", url).data == b"sent"
assert http.request("GET", s3.generate_presigned_url("list_objects", {"Bucket": bucket})).status == 200
form = s3.generate_presigned_post(bucket, "form/${filename}")
response = http.request("POST", form["url"], fields={**form["fields"], "file": ("f.txt", b"posted")})
assert response.status == 204, response.data
assert read("form/f.txt") == b"posted"

s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
version = s3.put_object(Bucket=bucket, Key="empty", Body=b"new")["VersionId"]
assert s3.delete_object(Bucket=bucket, Key="empty")["DeleteMarker"]
assert read("empty", VersionId=version) == b"new"
rules = [{"ID": "r", "Status": "Enabled", "Filter": {"Prefix": "dir/"}, "Expiration": {"Days": 9}}]
s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})
assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == rules
assert s3.get_bucket_acl(Bucket=bucket)["Grants"][0]["Grantee"]["Type"] == "CanonicalUser"

boto3.resource("s3").Bucket(bucket).object_versions.delete()
s3.delete_bucket(Bucket=bucket)
print("done")
