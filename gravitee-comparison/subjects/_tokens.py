"""Signs tokens, and builds the plans that accept them."""

import base64
import hmac
import json
from typing import Any

from harness.definitions import plan
from harness.model import Json

SECRET = "a secret of sixty-four bytes, which is enough for each algorithm"
FUTURE = 4_000_000_000


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def token(claims: Json, secret: str = SECRET, bits: int = 256, **header: Any) -> str:
    signed = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": f"HS{bits}"} | header, claims))
    return f"{signed}.{encoded(hmac.digest(secret.encode(), signed.encode(), f'sha{bits}'))}"


def bearer(text: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {text}"}


def jwt_plan(options: Json, **fields: Any) -> Json:
    key = {"signature": "HMAC_HS256", "publicKeyResolver": "GIVEN_KEY", "resolverParameter": SECRET}
    # Most tokens here have no `exp`. Gravitee ignores the field.
    key = key | {"requireExpiry": False}
    return plan("tokens", "jwt", key | options, **fields)
