"""The policy transform-headers."""

from collections.abc import Iterator
from dataclasses import replace

from harness.definitions import Variant, flow, set_headers, step, v2
from harness.model import Api, Case, Differs, Json, Reply
from subjects._policies import FAILING, NULL, SHOW_KEY, kept_ids, named, policy_api

SENT: Json = {"X-A": ["1", "2"], "X-B": "b", "Content-Type": "text/plain"}
CONFIGURATIONS: dict[str, Json] = {
    "nothing": {},
    "set": {"addHeaders": named({"x-a": "new", "X-C": "{#request.pathInfo}"})},
    "twice": {"addHeaders": named({"X-C": "1", "x-c": "2"})},
    "empty": {"addHeaders": named({"X-A": "", "X-B": None, " ": "blank"})},
    "null": {"addHeaders": named({"X-A": "{#request.headers['X-None']}", "X-C": NULL, "X-D": f"a{NULL}b"})},
    "list": {"addHeaders": named({"X-C": "{#request.headers['X-A']}"})},
    "earlier": {"addHeaders": named({"X-B": "new", "X-C": "{#request.headers['X-B'][0]}"})},
    "failing": {"addHeaders": named({"X-C": FAILING})},
    "remove": {"removeHeaders": ["x-a", "X-None", ""]},
    "remove-added": {"addHeaders": named({"X-C": "1"}), "removeHeaders": ["X-C"]},
    "remove-ids": {"removeHeaders": ["X-Gravitee-Request-Id", "X-Gravitee-Transaction-Id"]},
    "whitelist": {"whitelistHeaders": ["x-a", "Content-Length"], "addHeaders": named({"X-C": "1"})},
    "whitelist-removed": {"whitelistHeaders": ["X-A", "X-B"], "removeHeaders": ["X-B"]},
}


DIFFERENCES = {
    **dict.fromkeys(
        ("request-remove-ids", "request-whitelist", "request-whitelist-removed"),
        kept_ids("request-id", "transaction-id"),
    ),
    **dict.fromkeys(("response-whitelist", "response-whitelist-removed"), kept_ids("client-identifier")),
    "request-null": [Differs("`transform-headers`", "endpoint.header.x-a", "1\n2", None)],
    "response-failing": [
        Differs("A response step fails", "header.x-a", "1\n2", None),
        Differs("A response step fails", "header.x-b", "b", None),
    ],
}


def apis() -> Iterator[Api]:
    cases = [Case("", "POST", SENT | accept, "text", reply=Reply(headers=SENT)) for accept in ({}, SHOW_KEY)]
    table: dict[str, Variant] = {}
    for name, configuration in CONFIGURATIONS.items():
        steps = [step("transform-headers", configuration)]
        for key, each in {f"request-{name}": flow(steps), f"response-{name}": flow(response=steps)}.items():
            table[key] = each, [replace(case, differs=DIFFERENCES.get(key, ())) for case in cases]
    spelling = Differs(
        "A client sends `X_User` beside an `X-User` that the gateway sets", "endpoint.header.x_a", "2", None
    )
    removed = Differs("`transform-headers`", "endpoint.header.x-a", "client", None)
    table |= {
        "host": (flow([set_headers({"Host": "other.test"})]), cases),
        "content": (
            flow([set_headers({"X-C": "{#request.content}"})], [set_headers({"X-C": "{#response.content}"})]),
            cases,
        ),
        "line-break": (flow([set_headers({"X-C": "{#request.content}"})]), [Case("", "POST", body="a\r\nb")]),
        "spelling": (flow([set_headers({"X-A": "1"})]), [Case(headers={"X_A": "2"}, differs=[spelling])]),
        "attribute": (flow([set_headers({"X-A": NULL})]), [Case(headers={"X-A": "client"}, differs=[removed])]),
    }
    yield policy_api("transform-headers", table)
    scoped = [set_headers({f"X-{scope}": "1"}, scope) for scope in ("REQUEST", "RESPONSE", "REQUEST_CONTENT")]
    everywhere = {
        "enabled": True,
        "path-operator": {"path": "/", "operator": "STARTS_WITH"},
        "pre": scoped,
        "post": scoped,
    }
    yield v2("transform-headers-v2", [everywhere], cases)
