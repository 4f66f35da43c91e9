"""The options of JWT plans, and the tokens that they accept."""

import base64
import hashlib
import json
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from harness.definitions import SERVICE, flow, set_headers, v4
from harness.model import Api, Case, Differs, Json, Reply, Subscription
from subjects._policies import USER_AGENT
from subjects._tokens import FUTURE, SECRET, bearer, encoded, jwt_plan, token

GOOD = {"azp": "shop", "sub": "ann"}
ATTRIBUTES = {
    "X-User": "<{#context.attributes['user']}>",
    "X-Client": "<{#context.attributes['oauth.client_id']}>",
    "X-Token": "<{#context.attributes['jwt.token']}>",
    "X-Claims": "{#context.attributes['jwt.claims'] != null}",
}
# Two Mersenne primes give a constant RSA key without a key file.
P, Q, EXPONENT = 2**1279 - 1, 2**2203 - 1, 65537
MODULUS = (P * Q).to_bytes(436)
SHA256_PREFIX = bytes.fromhex("3031300d060960864801650304020105000420")
CLAIM_TYPE = "A claim has an unusual type, such as a number in `iss`"


def api(name: str, options: Json, cases: Iterable[Case], **fields: Any) -> Api:
    flows = [flow([set_headers(ATTRIBUTES)])]
    return v4(f"jwt-{name}", flows, cases, plans=[jwt_plan(options, **fields)], subscriptions=[Subscription("tokens")])


def sending(claims: Json, *differs: Differs, **signing: Any) -> Case:
    return Case(headers=bearer(token(claims, **signing)), differs=differs, note=f"{claims} {signing}")


def rsa_token(**header: Any) -> str:
    signed = token(GOOD, alg="RS256", **header).rpartition(".")[0]
    digest = b"\0" + SHA256_PREFIX + hashlib.sha256(signed.encode()).digest()
    padded = int.from_bytes(b"\1" + digest.rjust(len(MODULUS) - 2, b"\xff"))
    signature = pow(padded, pow(EXPONENT, -1, (P - 1) * (Q - 1)), P * Q)
    return f"{signed}.{encoded(signature.to_bytes(len(MODULUS)))}"


def transport() -> Iterator[Case]:
    good = token(GOOD)
    yield Case()
    yield Case(f"?access_token={good}")
    yield Case(f"?access_token={good}", headers={"Authorization": "Basic YTpi"})
    for value in (f"bearer {good}", f"Bearer   {good}", good, "Bearer", "Bearer x", f"Bearer {good[:-4]}"):
        yield Case(headers={"Authorization": value})
    for value in (f"Bearer{good}", f"Bearer {good}="):
        yield Case(
            headers={"Authorization": value},
            differs=[Differs("A token is padded, or follows `Bearer` without a space", "status", 200, 401)],
        )


def contents() -> Iterator[Case]:
    for name in ("exp", "nbf"):
        for value in (1, FUTURE, FUTURE + 0.5, -1, None, str(FUTURE)):
            yield sending(GOOD | {name: value})
    for claims in (
        {},
        {"aud": "shop"},
        {"aud": ["shop", "other"]},
        {"aud": ["other", "shop"]},
        {"azp": "other", "aud": "shop"},
        {"azp": "", "aud": "shop"},
        {"client_id": "shop"},
        {"aud": "other", "client_id": "shop"},
        {"aud": None, "client_id": "shop"},
        GOOD | {"iat": FUTURE},
        GOOD | {"sub": 7},
    ):
        yield sending(claims)
    for odd in ({"iss": 7}, {"jti": 7}, {"iat": "1"}, {"aud": [7]}, {"aud": 7}, {"sub": ["a"]}):
        yield sending(GOOD | odd, Differs(CLAIM_TYPE, "status", 401, 200))
    for listed in ({"azp": ["shop"]}, {"aud": [], "client_id": "shop"}):
        yield sending(listed, Differs(CLAIM_TYPE, "status", 500, 200))
    for signing in ({"typ": "JWT"}, {"typ": "at+JWT"}, {"kid": "any"}, {"alg": "none"}, {"secret": SECRET[::-1]}):
        yield sending(GOOD, **signing)
    yield sending(GOOD, Differs("A token's `typ` is not `JWT` or `at+jwt`", "status", 401, 200), typ="logout+jwt")


def keys() -> Iterator[Api]:
    sizes = (256, 384, 512)
    for bits in sizes:
        yield api(f"hs{bits}", {"signature": f"HMAC_HS{bits}"}, [sending(GOOD, bits=each) for each in sizes])
    text = base64.b64encode(SECRET.encode()).decode()
    literal = Differs("A JWT secret is valid Base64", "status", 401, 200)
    yield api("base64", {"resolverParameter": text}, [sending(GOOD), sending(GOOD, literal, secret=text)])
    yield api("computed", {"resolverParameter": f"{{('{SECRET}')}}"}, [sending(GOOD)])
    key = {"kty": "RSA", "kid": "north", "n": encoded(MODULUS), "e": "AQAB"}
    served = Reply(headers={"Content-Type": "application/json"}, body=json.dumps({"keys": [key]}))
    tokens = [rsa_token(kid="north"), rsa_token(), rsa_token(kid="south"), token(GOOD)]
    cases = [Case(headers=bearer(each), service_reply=served) for each in tokens]
    line = b"".join(len(part).to_bytes(4) + part for part in (b"ssh-rsa", EXPONENT.to_bytes(3), MODULUS))
    rsa = {"signature": "RSA_RS256"}
    yield api("rsa", rsa | {"resolverParameter": f"ssh-rsa {base64.b64encode(line).decode()}"}, cases)
    accept = Differs(
        "A key set is fetched", "service.header.accept", None, "application/json, application/jwk-set+json"
    )
    cases[0] = replace(cases[0], differs=[accept, USER_AGENT])
    yield api("jwks", rsa | {"publicKeyResolver": "JWKS_URL", "resolverParameter": f"{SERVICE}/keys"}, cases)


def apis() -> Iterator[Api]:
    yield api("defaults", {}, [*transport(), *contents()])
    endless = sending(GOOD, Differs("A token has no `exp`", "status", 200, 401))
    yield api("expiry", {"requireExpiry": None}, [endless, sending(GOOD | {"exp": FUTURE})])
    yield from keys()
    query = f"?access_token={token(GOOD)}"
    removed = Differs("`jwt`", "endpoint.target", f"/backend{query}", "/backend")
    hidden = [sending(GOOD), Case(query, differs=[removed])]
    yield api("hidden", {"propagateAuthHeader": False, "extractClaims": True}, hidden)
    named: list[Json] = [
        GOOD,
        {"app": "shop", "mail": "a@b"},
        {"app": ["shop", "b"], "sub": "ann"},
        {"app": ["b", "shop"]},
    ]
    yield api("named", {"clientIdClaim": "app", "userClaim": "mail"}, map(sending, named))
    for name, ignores in (("bound", False), ("unbound", True)):
        binding = {"ignoreMissing": ignores, "certificateBoundThumbprint": {"enabled": True}}
        cases = [sending(GOOD), sending(GOOD | {"cnf": {}}), sending(GOOD | {"cnf": {"x5t#S256": "a"}})]
        yield api(name, {"confirmationMethodValidation": binding}, cases)
    cases = [sending(GOOD | {"aud": each, "exp": FUTURE}, kid=each) for each in ("orders", "orders-test")]
    rules = ["claims['aud'].contains('orders')", "headers['kid'] == 'orders'", "claims['exp'].time > 0"]
    for index, rule in enumerate(rules):
        yield api(f"rule{index}", {}, cases, selectionRule=f"{{#context.attributes['jwt'].{rule}}}")
