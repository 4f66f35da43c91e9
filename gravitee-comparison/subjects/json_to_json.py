"""The policy json-to-json, and its JOLT specifications."""

import json
from collections.abc import Iterator

from harness.definitions import Variant, flow, step, variants
from harness.model import Api, Case, Differs, Json, Reply
from subjects._policies import SHOW_KEY, policy_api

ROW = "`json-to-json`"
JSON = {"Content-Type": "application/json"}
DOCUMENTS = [
    '{"id": 7, "user": {"name": "Zoé", "age": null}, "tag-a": true, "items": [{"k": "x", "v": 1.5}, {"k": "y", "v": 2}]}',
    '{"id": [1, 2], "user": "ada", "items": []}',
    "{}",
]
OPERATIONS: list[tuple[str, Json]] = [
    ("shift", {"id": ["a", "b.c"], "user": {"name|age": "all[]"}}),
    ("shift", {"tag-*": "tags.&(0,1)", "*": "&"}),
    ("shift", {"user": {"*": {"$": "keys[]", "@": "&2.&1"}}}),
    ("shift", {"items": {"*": {"v": "@(1,k)", "k": "list[&1].key", "#c": "list[#2].constant"}}}),
    ("shift", {"id": {"7": {"@(2,user)": "found"}, "*": None}}),
    ("default", {"id": 0, "new": {"a": 1}, "user": {"age": 18}, "items[]": {"*": {"w": 0}}}),
    ("default", {"method": "{#request.method}"}),
    ("remove", {"tag-*": "", "user": {"age": ""}, "items": {"*": {"v": ""}}}),
    ("cardinality", {"id": "MANY", "items": "ONE"}),
    ("sort", {}),
    *(
        (f"modify-{mode}-beta", {"id": 0, "user": {"age": 1, "id": "@(2,id)"}})
        for mode in ("overwrite", "default", "define")
    ),
]


def transforming(operation: str, spec: Json, **options: object) -> list[Json]:
    # Line breaks keep `{"#c"` and `}}` from looking like parts of an expression.
    specification = json.dumps([{"operation": operation, "spec": spec}], indent=1)
    return [step("json-to-json", {"specification": specification, **options})]


def post(body: str, *differs: Differs) -> Case:
    return Case("", "POST", JSON, body, differs=differs)


def respelled(number: str, gravitee: str, tidegate: str) -> Case:
    return post(number, Differs(ROW, "endpoint.body", f'{{"a":{gravitee}}}', f'{{"a":{tidegate}}}'))


def apis() -> Iterator[Api]:
    table = {str(number): (flow(transforming(*each)), map(post, DOCUMENTS)) for number, each in enumerate(OPERATIONS)}
    yield variants("jolt-operations", table)
    yield policy_api("json-to-json", options())


def options() -> dict[str, Variant]:
    types = [JSON, {"Content-Type": "application/hal+JSON; charset=utf-8"}]
    typed = [Case("", "POST", headers, "{}", reply=Reply(404, headers, "{}")) for headers in types]
    rejected = [Differs(ROW, "status", 404, 415)]
    others = [{"Content-Type": "text/plain"}, {}]
    typed += [Case("", "POST", headers, "{}", reply=Reply(404, headers, "{}"), differs=rejected) for headers in others]
    copying = flow(transforming("shift", {"@": "a"}))
    table: dict[str, Variant] = {
        "bodies": (copying, map(post, ("", "{", "null", "[]", '"a"', '{"a":1,"a":2}', "[1.0, 12345678901234567890]"))),
        "key": (copying, [Case("", "POST", JSON | SHOW_KEY, "{")]),
        "lenient": (
            copying,
            [
                post("{} x", Differs("A body is almost JSON", "status", 200, 500)),
                post("/* c */ {}", Differs(ROW, "status", 200, 500)),
            ],
        ),
        "numbers": (
            copying,
            [
                post("1.50"),
                post("1e2"),
                respelled("0.0001", "1.0E-4", "0.0001"),
                post("1" * 21),
            ],
        ),
    }
    for override in (False, True):
        steps = transforming("default", {"a": 1}, overrideContentType=override)
        table[f"type-{override}"] = flow(steps, steps), typed
    return table
