"""The selection of flows in both modes and both versions, with generated path selectors."""

import re
from collections.abc import Iterator
from random import Random
from typing import Any

from harness.definitions import flow, plan, set_headers, v4
from harness.model import Api, Case, Differs, Json
from subjects._versions import both_versions

# Segments of selectors, each with texts that match it or nearly do.
SEGMENTS = {
    "a": ["a", "a", "ab"],
    "v1": ["v1", "v1", "w1"],
    ":p": ["a", "v1", "x-y_z~", "a,b=c@d"],
    "v[0-9]": ["v1", "v12"],
    "a.b": ["a.b", "axb"],
    ".*": ["a", "a/v1"],
    "*": ["a", "*"],
    "(a|v1)": ["a", "v1"],
    r"\w+": ["a", "7"],
    "(?!a).+": ["a", "v1"],
}
RANKING = "Best match compares a path that ends in a slash, or has a missing or repeated slash"


def apis() -> Iterator[Api]:
    yield from generated("selectors", "default", Random(1))
    yield from generated("best-match", "best-match", Random(2))
    yield from slashes()
    yield from conditions()
    yield from parameters()
    yield from letter_case()
    for mode in ("default", "best-match"):
        flows = [marked("api", path="/a/b"), marked("get", path="/c", methods=["GET"])]
        flows += [marked("off", path="/off") | {"enabled": False}]
        plans = [plan("open", flows=[marked("plan", path="/a"), marked("plan-b", path="/a/b")])]
        cases = [Case(path) for path in ("", "/a", "/a/b", "/c", "/off")] + [Case("/c", "DELETE")]
        yield v4(
            f"required-{mode}",
            flows,
            cases,
            plans=plans,
            flowExecution={"mode": mode, "matchRequired": True},
        )
        bare = [marked("bare") | {"selectors": []}, marked("a", path="/a")]
        yield v4(
            f"no-selector-{mode}",
            bare,
            [Case("/a"), Case("/b")],
            flowExecution={"mode": mode},
        )


def marked(name: str, **selectors: Any) -> Json:
    """Returns a flow that appends its name to the header `X-Flows` of the request."""
    earlier = "{#request.headers['X-Flows'] == null ? '' : #request.headers['X-Flows'][0]}"
    return flow([set_headers({"X-Flows": f"{earlier}<{name}>"})], **selectors)


def in_set(number: int) -> str:
    return f"{{#request.headers['X-Set'][0] == '{number}'}}"


def generated(name: str, mode: str, random: Random) -> Iterator[Api]:
    flows, cases = [], []
    # `slashes` has the other spellings for best match.
    spellings = ["/{}", "/{}", "/{}/", "{}", "//{}"] if mode == "default" else ["/{}"]
    for number in range(25):
        paths, selectors = [], []
        for index in range(5):
            segments = random.choices([*SEGMENTS, *["a", ":p"] * 3], k=random.randint(1, 3))
            named = "/".join(f":p{at}" if segment == ":p" else segment for at, segment in enumerate(segments))
            selector = {
                "path": random.choice(spellings).format(named),
                "operator": random.choice(["STARTS_WITH", "STARTS_WITH", "EQUALS"]),
                "methods": random.choice([[], [], [], ["GET"], ["DELETE", "PUT"]]),
            }
            selectors.append(selector["path"])
            flows.append(marked(str(index), condition=in_set(number), **selector))
            for ending in ("", random.choice(["/", "/a", "x"])):
                paths.append("".join(f"/{random.choice(SEGMENTS[segment])}" for segment in segments) + ending)
        headers = {"X-Set": str(number)}
        cases += [Case(path, random.choice(["GET", "DELETE"]), headers, note=str(selectors)) for path in paths]
    yield from both_versions(name, flows, cases, mode)


def slashes() -> Iterator[Api]:
    # The selectors, the paths with the same result, and those for which Gravitee chooses the flow at that position.
    table = [
        (["/users", "/users/"], [], {"/users/7": 1, "/users": 1, "/users/": 1}),
        (["/users/", "/users"], ["/users/7", "/users", "/users/"], {}),
        (["/", "/v[0-9]"], ["", "/", "/a"], {"/v1": 0}),
        (["/v[0-9]", "/"], ["/v1"], {}),
        (["/", "/users"], ["/users", "/users/7"], {"/users-old": 0}),
        (["/users/", "/users/:id"], ["/users/", "/users/7"], {}),
        (["/", "/:"], [], {"/a": 1}),
        (["/", "users"], [], {"/users": 0}),
        (["/", "//users"], ["/users"], {}),
    ]
    flows, cases = [], []
    for number, (selectors, same, different) in enumerate(table):
        flows += [marked(str(index), path=path, condition=in_set(number)) for index, path in enumerate(selectors)]
        headers = {"X-Set": str(number)}
        cases += [Case(path, headers=headers) for path in same]
        for path, chosen in different.items():
            row = "A selector has the segment `:`" if "/:" in selectors else RANKING
            ranking = Differs(row, "endpoint.header.x-flows", f"<{chosen}>", f"<{1 - chosen}>")
            cases.append(Case(path, headers=headers, differs=[ranking]))
    yield from both_versions("best-slashes", flows, cases, "best-match")


def conditions() -> Iterator[Api]:
    bare = Differs(
        "The condition of a flow or step has no braces",
        "endpoint.header.x-flows",
        None,
        re.compile(".+"),
    )
    missing = Differs("A condition tests a missing value", "endpoint.header.x-flows", None, re.compile(".+"))
    table = {
        "{#request.method == 'GET'}": [],
        "{#request.method == 'PUT'}": [],
        " {#request.method == 'GET'} ": [],
        "{#request.headers['None'][0] == 'a'}": [],
        "{#request.headers['None'][0] != 'a'}": [missing],
        "{#context.attributes['none']}": [],
        "true": [],
        "false": [],
        "#request.method == 'GET'": [bare],
    }
    flows, cases = [], []
    for index, (condition, differs) in enumerate(table.items()):
        flows.append(marked("flow", path=f"/flow/{index}", condition=condition))
        flows.append(
            flow(
                [set_headers({"X-Flows": "step"}, condition=condition)],
                path=f"/step/{index}",
            )
        )
        cases += [Case(f"/{level}/{index}", differs=differs, note=condition) for level in ("flow", "step")]
    yield from both_versions("flow-conditions", flows, cases)


def letter_case() -> Iterator[Api]:
    protects = Differs("A flow has a step that protects", "endpoint.header.x-flows", None, "<orders>")
    cases = [Case("/orders"), Case("/Orders", differs=[protects])]
    for mode in ("default", "best-match"):
        yield from both_versions(f"letter-case-{mode}", [marked("orders", path="/orders")], cases, mode)


def parameters() -> Iterator[Api]:
    value = "{#request.pathParams['id'] == null ? 'none' : #request.pathParams['id'][0]}"
    flows = [
        flow(path="/users/:id", operator="EQUALS"),
        flow(path="/orders/:id/items"),
        flow(path="/v[0-9]/:id", methods=["GET"]),
        flow([set_headers({"X-Id": value})], [set_headers({"X-Id": value}, "RESPONSE")]),
    ]
    paths = [
        "/users/7",
        "/users/7/",
        "/users/7/a",
        "/users/a%20b",
        "/users/a:b",
        "/orders/7/items/8",
        "/v1/7",
    ]
    cases = [*map(Case, paths), Case("/v1/7", "DELETE")]
    for row, path, gravitee, tidegate in [
        ("Path parameters", "/users/a+b", "a b", "a+b"),
        ("Path parameters", "/users/a%3Fb", "none", "a%3Fb"),
        (
            "`STARTS_WITH` matches only a part of the last segment",
            "/orders/7/items-old",
            "none",
            "7",
        ),
    ]:
        fields = ("header.x-id", "endpoint.header.x-id")
        cases.append(
            Case(
                path,
                differs=[Differs(row, field, gravitee, tidegate) for field in fields],
            )
        )
    yield from both_versions("path-parameters", flows, cases)
