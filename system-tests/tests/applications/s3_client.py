"""Usage: s3_client.py URL. Stores and reads objects with boto3, on a MinIO with its default credentials."""

import io
import os
import sys
from urllib.request import urlopen

import boto3
from botocore.client import BaseClient
from botocore.exceptions import ClientError

BUCKET = "reports"


def connect(secret: str) -> BaseClient:
    return boto3.client("s3", endpoint_url=sys.argv[1], aws_access_key_id="minioadmin", aws_secret_access_key=secret)


s3 = connect("minioadmin")
s3.create_bucket(Bucket=BUCKET)

# The signature covers the path as it is encoded.
small, large = "2026/a b+c=d%é.txt", "large.bin"
objects = {small: b"a report", large: os.urandom(20 << 20)}
s3.put_object(Bucket=BUCKET, Key=small, Body=objects[small])
s3.upload_fileobj(io.BytesIO(objects[large]), BUCKET, large)
assert s3.head_object(Bucket=BUCKET, Key=large)["ETag"].endswith('-3"'), "expected an upload in three parts"

listed = s3.list_objects_v2(Bucket=BUCKET)["Contents"]
assert [entry["Key"] for entry in listed] == list(objects), listed
for key, content in objects.items():
    assert s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == content
    with urlopen(s3.generate_presigned_url("get_object", {"Bucket": BUCKET, "Key": key})) as response:
        assert response.read() == content

try:
    connect("another secret").list_objects_v2(Bucket=BUCKET)
except ClientError as error:
    assert error.response["Error"]["Code"] == "SignatureDoesNotMatch", error
else:
    sys.exit("the server does not verify signatures")
