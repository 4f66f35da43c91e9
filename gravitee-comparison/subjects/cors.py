"""CORS: origins, preflight requests, and the headers of other responses."""

from collections.abc import Iterator, Sequence

from harness.definitions import flow, plan, set_headers, v2, v4
from harness.model import Api, Case, Differs, Json, Reply
from subjects._versions import old_flow

ORIGIN = "https://app.example"
RULES = {
    "enabled": True,
    "allowOrigin": [ORIGIN],
    "allowMethods": ["PUT"],
    "allowHeaders": ["x-a"],
    "maxAge": -1,
}
VARY = Differs("CORS", "header.vary", None, "Origin")
MARK = flow(response=[set_headers({"X-Flow": "ran"}, "RESPONSE")])


def apis() -> Iterator[Api]:
    usual = [
        Case(differs=[VARY]),
        simple(),
        preflight(),
        Case("", "OPTIONS", {"Origin": ORIGIN}, differs=[VARY]),
    ]
    named = [ignored("allow-origin", ORIGIN)]
    rejected = [
        preflight(origin="https://other.example", differs=[]),
        preflight("DELETE", differs=named),
        preflight(names="X-A, X-B", differs=named),
    ]
    origins = [
        simple(origin)
        for origin in (
            "https://other.example",
            f"{ORIGIN}.test",
            f"{ORIGIN}:8443",
            "https://appxexample",
            "null",
        )
    ]
    yield from both(
        "plain",
        {},
        [
            *usual,
            *rejected,
            *origins,
            preflight(names="X-A"),
            preflight(names="x-a"),
            preflight(names=""),
            preflight("put", differs=named),
            simple(ORIGIN.upper()),
        ],
    )
    yield from both(
        "options",
        {"allowCredentials": True, "exposeHeaders": ["x-b"], "maxAge": 60},
        [simple(), preflight(differs=[VARY, ignored("expose-headers", "x-b")])],
    )
    yield from both(
        "lists",
        {"allowMethods": ["GET", "PUT"], "allowHeaders": ["X-A", "X-B"], "maxAge": 0},
        [
            preflight(
                names="X-B,X-A",
                differs=[VARY, ignored("allow-headers", "x-a, x-b", "X-A, X-B")],
            )
        ],
    )
    anything = {
        "allowOrigin": ["*"],
        "allowMethods": ["*"],
        "allowHeaders": ["*"],
    }
    yield from both("any", anything, [*usual, simple("null"), preflight("PURGE", "X-Z"), listing("X-Z, Authorization")])
    yield from both(
        "credentials", anything | {"allowOrigin": [ORIGIN], "allowCredentials": True}, [*usual, listing("X-Z")]
    )
    yield from both("pattern", {"allowOrigin": [r"https://.*\.example"]}, [*usual, *origins])
    yield from both("policies", {"runPolicies": True}, [*usual, *rejected])
    yield from both(
        "no-headers",
        {"allowHeaders": []},
        [preflight(names="X-Z", differs=[VARY, ignored("allow-headers", "")])],
    )
    yield from both(
        "no-methods",
        {"allowMethods": []},
        [
            preflight(
                differs=[
                    *named,
                    ignored("allow-headers", "x-a"),
                    ignored("allow-methods", ""),
                ]
            )
        ],
    )
    yield from both(
        "off",
        {"enabled": False},
        [Case(headers={"Origin": ORIGIN}), preflight(differs=[])],
    )
    yield from both("endpoint", {}, endpoint_headers())
    yield v4(
        "cors-key",
        [],
        [simple(), preflight()],
        listener={"cors": RULES},
        plans=[plan("key", "api-key")],
    )


def both(name: str, rules: Json, cases: Sequence[Case]) -> Iterator[Api]:
    yield v4(f"cors-{name}", [MARK], cases, listener={"cors": RULES | rules})
    yield v2(f"cors-{name}-v2", [old_flow(MARK)], cases, proxy={"cors": RULES | rules})


def endpoint_headers() -> list[Case]:
    own = {
        "access-control-allow-credentials": "true",
        "access-control-expose-headers": "X-Own",
    }
    reply = Reply(headers=own | {"Access-Control-Allow-Origin": "*", "Vary": "Origin"})
    row = "An endpoint sends CORS headers for an allowed origin"
    removed = [Differs(row, f"header.{name}", value, None) for name, value in own.items()]
    return [
        Case(headers={"Origin": ORIGIN}, reply=reply, differs=removed),
        Case(headers={"Origin": "null"}, reply=reply),
    ]


def listing(names: str) -> Case:
    listed = Differs("`allowHeaders` has `*`", "header.access-control-allow-headers", "*", f"*\n{names}")
    return preflight("PURGE", names, differs=[VARY, listed])


def ignored(name: str, gravitee: str, tidegate: str | None = None) -> Differs:
    return Differs(
        "CORS headers that browsers ignore",
        f"header.access-control-{name}",
        gravitee,
        tidegate,
    )


def simple(origin: str = ORIGIN, *differs: Differs) -> Case:
    return Case(headers={"Origin": origin}, differs=[VARY, *differs])


def preflight(
    method: str = "PUT",
    names: str | None = None,
    origin: str = ORIGIN,
    differs: Sequence[Differs] = (VARY,),
) -> Case:
    headers = {"Origin": origin, "Access-Control-Request-Method": method}
    if names is not None:
        headers["Access-Control-Request-Headers"] = names
    return Case("", "OPTIONS", headers, differs=differs)
