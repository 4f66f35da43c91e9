"""The policy javascript."""

import re
from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from harness.definitions import SERVICE, Variant, flow, set_headers, step
from harness.model import Api, Case, Differs, Json
from subjects._policies import SHOW_KEY, USER_AGENT, policy_api, server_error

ROW = "`javascript`"
VALUES = """
[request.path, request.pathInfo, request.contextPath, request.uri].join()
[request.method, request.scheme, request.version, request.remoteAddress].join()
request.path() + request.getPath()
request.method == 'POST'
request.headers.containsKey('x-a')
request.headers['X-A']
request.headers['X-A'][0]
request.headers['X-None'] == null
request.parameters['none'] == null
context.attributes['none'] == null
request.parameters.getFirst('none')
request.parameters['p'][0]
request.parameters.getFirst('p')
request.parameters.get('p').size()
request.parameters['p']
context.attributes['api']
context.getAttribute('none')
request.path.equalsIgnoreCase('A') + ' ' + request.path.contains('a') + ' ' + 'a.b'.replaceAll('.', 'x')
JSON.stringify({a: 1.0, b: [null, 1e21], c: new Date(0)})
encodeURIComponent('é &') + parseInt('12px') + (0.1 + 0.2) + (2.345).toFixed(1)
""".strip().splitlines()
DENY = "result.state = State.FAILURE; result.error = 'denied';"
SCRIPTS = {
    "remove": "request.headers.remove('X-A')",
    "parameters": "request.parameters.remove('p'); request.parameters.add('z', '1')",
    "number": "context.setAttribute('a', 1 + 1)",
    "route": f"context.setAttribute('gravitee.attribute.request.endpoint', '{SERVICE}/other')",
}
CALLS = {
    "get": f"var call = httpClient.get('{SERVICE}/a'); call.waitForComplete(); context.setAttribute('a', call.response.body)",
    "send": f"httpClient.send(new Request('{SERVICE}/a', 'POST', {{'X-B': '1'}}, 'text')).waitForComplete()",
}
FAILURES = {
    "deny": DENY,
    "key": DENY + "result.code = 403; result.key = 'MINE'",
    "type": DENY + "result.error = '{\"a\": 1}'; result.contentType = 'application/json'",
    "silent": "result.state = State.FAILURE; result.code = 401",
}
HOOKS = ("onRequestScript", "onRequestContentScript", "onResponseScript", "onResponseContentScript")
REQUEST = Case("/a?p=1&p=2", "POST", {"X-A": ["one", "two"]}, '{"name": "Zoé"}')


def scripted(hook: str, script: str) -> Json:
    steps = [step("javascript", {hook: script}), set_headers({"X-Value": "[{#context.attributes['a']}]"})]
    return flow(steps) if hook.startswith("onRequest") else flow(response=steps)


def variant(hook: str, script: str, *differs: Differs) -> Variant:
    return scripted(hook, script), [replace(REQUEST, differs=differs, note=script)]


def denied(hook: str, failure: str) -> Iterator[Case]:
    for accept in ({}, SHOW_KEY, {"Accept": "application/json"}):
        differs = []
        if failure == "type" and accept.get("Accept") != "application/json":
            differs = [
                Differs("A failure names its content type", "header.content-type", "text/plain", "application/json")
            ]
        elif failure == "silent" and hook.startswith("onResponse"):
            row = "A response step fails"
            differs = [Differs(row, "body", "ok", ""), Differs(row, "header.content-type", "text/plain", None)]
        yield replace(REQUEST, headers=accept, differs=differs)


def apis() -> Iterator[Api]:
    table = {str(number): variant("onRequestContentScript", f"String({value})") for number, value in enumerate(VALUES)}
    table |= {name: variant("onRequestScript", script) for name, script in SCRIPTS.items()}
    table |= {name: variant("onRequestScript", script, USER_AGENT) for name, script in CALLS.items()}
    table |= {
        f"{hook}-{name}": (scripted(hook, FAILURES[name]), denied(hook, name))
        for hook, name in product(HOOKS, FAILURES)
    }
    table |= {
        "json": variant(
            "onRequestContentScript", "var body = JSON.parse(request.content); body.n = 1; JSON.stringify(body)"
        ),
        "empty": (scripted("onRequestContentScript", "'[' + request.content + ']'"), [Case()]),
        "status": variant("onResponseScript", "response.status(201); response.headers.remove('Content-Type')"),
        "response": variant("onResponseContentScript", "response.content.toUpperCase() + response.status"),
        "no-value": variant("onRequestContentScript", "var a = 1", Differs(ROW, "status", 500, 200)),
        "throw": variant("onRequestScript", "throw 'mine'", server_error(re.compile("mine in <eval> .*"))),
    }
    missing = Differs(ROW, "endpoint.body", "undefined", "null")
    for values in ("request.headers", "request.parameters", "context.attributes"):
        table[values] = variant("onRequestContentScript", f"String({values}['none'])", missing)
    yield policy_api("javascript", table)
