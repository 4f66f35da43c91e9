"""The policy http-callout."""

import re
from collections.abc import Iterator
from dataclasses import replace

from harness.definitions import SERVICE, UNREACHABLE, Variant, flow, set_headers, step
from harness.model import Api, Case, Differs, Json, Reply
from subjects._policies import FAILING, NULL, SHOW_KEY, USER_AGENT, named, policy_api, server_error

ROW = "`http-callout`, `metrics-reporter`"
USER = Reply(headers={"X-A": ["1", "2"]}, body='{"name": "ada", "n": 1, "roles": ["a", "b"]}')
OUTCOMES = [
    Case(service_reply=USER),
    Case(service_reply=Reply(404)),
    Case(headers=SHOW_KEY, service_reply=Reply(500)),
    Case(headers={"Accept": "application/json"}, service_reply=Reply(500)),
    Case(service_reply=Reply(302, {"Location": f"{SERVICE}/other"})),
]
FAILED = "An error occurred while invoking URL"
EXIT = {"exitOnError": True, "errorCondition": "{#calloutResponse.status >= 400}"}
VARIABLES = [
    "{#calloutResponse.content}",
    "{#calloutResponse.headers['x-a'][1]}",
    "{#calloutResponse.headers['X-None']}",
    *(f"{{#jsonPath(#calloutResponse.content, '$.{name}')}}" for name in ("name", "n", "roles", "none")),
]


def calling(options: Json) -> list[Json]:
    usual = {"url": f"{SERVICE}/users", "method": "GET", "variables": named({"a": "{#calloutResponse.status}"})}
    return [step("policy-http-callout", usual | options), set_headers({"X-Value": "[{#context.attributes['a']}]"})]


def variant(options: Json, *cases: Case) -> Variant:
    return flow(calling(options)), cases or OUTCOMES[:1]


def apis() -> Iterator[Api]:
    failed = Case(differs=[server_error("Internal Server Error", FAILED)])
    unevaluated = Case(differs=[Differs(ROW, "service.body", NULL, ""), Differs(ROW, "service.header.x-a", NULL, None)])
    refused = Case(differs=[server_error(re.compile(".*Connection refused.*"), FAILED)])
    table = {method: variant({"method": method}) for method in ("POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS")}
    table |= {str(number): variant({"variables": named({"a": value})}) for number, value in enumerate(VARIABLES)}
    table |= {
        "url": variant({"url": SERVICE + "{#request.pathInfo}?q={#request.params['q'][0]}"}, Case("/a%20b?q=1%262")),
        "headers": variant(
            {"headers": named({"X-A": "{#request.path}", "X-B": None, "X-C": "", "Host": "other.test"})}
        ),
        "twice": variant({"headers": named({"X-A": "1", "x-a": "2"})}),
        "body": variant({"method": "POST", "body": "[{#request.content}]"}, Case("", "POST", body="é"), Case()),
        "null": variant({"method": "POST", "body": NULL, "headers": named({"X-A": NULL})}, unevaluated),
        "continue": variant({}, *OUTCOMES),
        "exit": variant(EXIT, *OUTCOMES),
        "content": variant(
            EXIT | {"errorStatusCode": "403", "errorContent": "no: {#calloutResponse.status}"}, *OUTCOMES
        ),
        "json": variant(EXIT | {"errorContent": '{"error": 1}'}, *OUTCOMES),
        "condition": variant(EXIT | {"errorCondition": "{#calloutResponse.content != 'ok'}"}, *OUTCOMES),
        "forget": variant(EXIT | {"fireAndForget": True}, Case(service_reply=Reply(500), awaits_service=True)),
        "no-proxy": variant({"useSystemProxy": True}, Case(differs=[Differs(ROW, "status", 200, 500)])),
        "down": variant(
            {"url": UNREACHABLE}, failed, Case(headers=SHOW_KEY, differs=[Differs(ROW, "status", 500, 418)])
        ),
        "down-exit": variant(EXIT | {"url": UNREACHABLE, "errorStatusCode": "503"}, refused, Case(headers=SHOW_KEY)),
        "failing-header": variant(EXIT | {"headers": named({"X-A": FAILING})}, Case(headers=SHOW_KEY)),
        "failing-variable": variant({"variables": named({"a": FAILING})}, failed),
        "response": (flow(response=calling(EXIT | {"method": "POST", "body": "{#response.content}"})), OUTCOMES),
    }
    for name in table.keys() - {"no-proxy", "down", "down-exit", "failing-header"}:
        steps, cases = table[name]
        table[name] = steps, [replace(case, differs=[*case.differs, USER_AGENT]) for case in cases]
    yield policy_api("http-callout", table)
