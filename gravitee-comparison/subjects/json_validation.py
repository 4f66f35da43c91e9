"""The options of `json-validation`, and the keywords of draft 4."""

import json
from collections.abc import Iterator
from typing import Any

from harness.definitions import flow, step, variants
from harness.model import Api, Case, Differs, Json, Reply

JSON = {"Content-Type": "application/json"}
ACCEPT = {"Accept": "application/json"}
NUMBERS = ["0", "1", "1.0", "1e2", "-1", "0.07", "19.99", "1.005", "3", "9007199254740993", '"1"', "null"]
TEXTS = ['""', '"a"', '"ab"', '"abc"', '"a\\n"', '"é"', '"😀😀"', '"12"', '"١٢"', "1"]
LISTS = ["[]", "[1]", "[1,1]", "[1,1.0]", '[1,"a"]', '[1,"a",2]', '[{"a":1},{"a":1}]']
OBJECTS = ["{}", '{"a":1}', '{"a":null}', '{"a":"x","b":1}', '{"x1":1}', '{"a":"x","a":1}', '{"a":{"a":1}}']
KEYWORDS: list[tuple[Json, list[str]]] = [
    ({"type": "integer"}, NUMBERS),
    ({"type": ["number", "null"], "multipleOf": 0.01}, NUMBERS),
    ({"minimum": 0, "exclusiveMinimum": True, "maximum": 9007199254740992}, NUMBERS),
    ({"enum": [1, None]}, NUMBERS),
    ({"oneOf": [{"minimum": 1}, {"maximum": 3}], "not": {"enum": [0]}}, NUMBERS),
    ({"minLength": 1, "maxLength": 2}, TEXTS),
    ({"pattern": "^\\w+$"}, TEXTS),
    ({"anyOf": [{"pattern": "\\d"}, {"pattern": "a(?!b)"}]}, TEXTS),
    ({"uniqueItems": True, "minItems": 1}, LISTS),
    ({"items": [{"type": "number"}, {"type": "string"}], "additionalItems": False}, LISTS),
    ({"required": ["a"], "properties": {"a": {"type": "integer", "nullable": True}}}, OBJECTS),
    ({"patternProperties": {"^x": {}}, "additionalProperties": False}, OBJECTS),
    ({"dependencies": {"a": ["b"]}, "minProperties": 1}, OBJECTS),
    ({"type": ["object", "integer"], "properties": {"a": {"$ref": "#", "minimum": 5}}}, OBJECTS),
]
GOOD, BAD, BROKEN = '{"a":1}', "{}", "{"
ROW = "Rejections of `json-validation`"


def validation(schema: Json | None = None, **options: Any) -> list[Json]:
    return [
        step("json-validation", {"schema": json.dumps(schema or {"required": ["a"]}), "errorMessage": "{}"} | options)
    ]


def request(body: str, *differs: Differs) -> Case:
    return Case(method="POST", headers=JSON | ACCEPT, body=body.encode(), differs=differs)


def response(body: str, *differs: Differs, status: int = 200) -> Case:
    return Case(headers=ACCEPT, reply=Reply(status, JSON, body), differs=differs)


def apis() -> Iterator[Api]:
    table = {
        f"k{index:02}": (flow(validation(schema)), map(request, bodies))
        for index, (schema, bodies) in enumerate(KEYWORDS)
    }
    yield variants("schema-keywords", table)
    requests = [request(body) for body in (GOOD, BAD, BROKEN)]
    lenient = Differs("A body is almost JSON", "status", 200, 400)
    syntax = [request(body) for body in ("", " ", "{'a':1}", '{"a":1,}', '{"a":01}', '{"a":NaN}')]
    unlabelled = Case(method="POST", body=BAD, differs=[Differs(ROW, "status", 400, 415)])
    wrapped = Differs(ROW, "body", "Bad Request", '{"message":"Bad Request","http_status_code":400}')
    reordered = request('[{"a":1,"b":2},{"b":2,"a":1}]', Differs("`uniqueItems` in a schema", "status", 200, 400))
    syntax += [Case(), unlabelled, request(f"{GOOD} x", lenient), request(f"\ufeff{GOOD}", lenient)]
    responses = [response(GOOD), response(BAD), response(BROKEN), response(""), response(BAD, status=404)]
    straight = [response(GOOD), response(BAD), response(BROKEN, Differs(ROW, "status", 500, 200))]
    options = {
        "syntax": (flow(validation()), syntax),
        "message": (flow(validation(errorMessage='{"method": "{#request.method}"}')), requests),
        "default": (flow(validation(errorMessage="")), [request(BAD, wrapped)]),
        "unique": (flow(validation({"uniqueItems": True})), [reordered]),
        "flags": (flow(validation(deepCheck=True, validateUnchecked=True, straightRespondMode=True)), requests),
        "response": (flow(response=validation()), responses),
        "straight": (flow(response=validation(straightRespondMode=True)), straight),
    }
    yield variants("schema-options", options)
    keys = enumerate(["PAYLOAD", "FORMAT", "RESPONSE_PAYLOAD", "RESPONSE_FORMAT"], 421)
    templates = {f"JSON_INVALID_{key}": {"*/*": {"status": status, "body": key}} for status, key in keys}
    sides = {
        "request": (flow(validation()), [request(BAD, Differs(ROW, "status", 422, 421)), request(BROKEN)]),
        "response": (flow(response=validation()), [response(BAD), response(BROKEN, Differs(ROW, "status", 423, 424))]),
    }
    yield variants("schema-keys", sides, responseTemplates=templates)
