"""The policy json-threat-protection."""

import json
import random
from collections.abc import Iterator

from harness.definitions import Variant, flow, step
from harness.model import Api, Case, Differs, Json
from subjects._policies import SHOW_KEY, policy_api

ROW = "`json-threat-protection`, `xml-threat-protection`"
LIMITS = ("maxEntries", "maxArraySize", "maxDepth", "maxNameLength", "maxValueLength")
TEXTS = ["", " ", "{", "[1,]", "{a:1}", "'a'", "01", "NaN", "123456", "/**/1", '"\t"', r'"\u0041\n"', "\ufeff{}"]


def document(rng: random.Random, depth: int) -> object:
    size = rng.randint(0, 3)
    match rng.randrange(4 if depth else 2):
        case 0:
            return rng.choice([None, True, 12345.5])
        case 1:
            return rng.choice("aé") * size
        case 2:
            return [document(rng, depth - 1) for _ in range(size)]
        case _:
            return {letter * rng.randint(1, 3): document(rng, depth - 1) for letter in "aéc"[:size]}


def post(body: str, *differs: Differs, media_type: str = "application/json") -> Case:
    return Case("", "POST", SHOW_KEY | {"Content-Type": media_type}, body, differs=differs)


def limiting(limits: Json, *cases: Case) -> Variant:
    return flow([step("json-threat-protection", limits)]), cases


def apis() -> Iterator[Api]:
    rng = random.Random(1)
    generated = [post(json.dumps([document(rng, 3)], ensure_ascii=False)) for _ in range(20)]
    unlimited, strict = dict.fromkeys(LIMITS, -1), dict.fromkeys(LIMITS, 2)
    stricter = Differs(ROW, "status", 200, 418)
    table = {limit: limiting(unlimited | {limit: 2}, *generated) for limit in LIMITS} | {
        "all": limiting(strict, *generated, *map(post, TEXTS)),
        "zero": limiting(dict.fromkeys(LIMITS, 0), post("[]"), post('""'), post('"a"')),
        "absent": limiting({}, post(json.dumps("a" * 101), Differs("A step omits an option", "status", 200, 418))),
        "null": limiting(dict.fromkeys(LIMITS), post(json.dumps("a" * 101))),
        "syntax": limiting(
            strict, *(post(text, stricter) for text in ("{} {}", '{"a":1,"a":2}', "1e999", r'"\ud800"')), post('"😀😀"')
        ),
        "deep": limiting(unlimited, post("[" * 200 + "]" * 200, stricter)),
        "types": limiting(
            strict,
            Case("", "POST", {"Content-Type": "application/json"}, "{"),
            Case("", "POST", {"Content-Type": "application/json", "Accept": "application/json"}, "{"),
            Case("", "POST", SHOW_KEY, "[1,2,3]", differs=[stricter]),
            post("{", Differs(ROW, "status", 200, 415), media_type="text/plain"),
            post("{", stricter, media_type="application/json; charset=utf-8"),
            post("{", stricter, media_type="application/problem+json"),
        ),
    }
    yield policy_api("json-threat-protection", table)
