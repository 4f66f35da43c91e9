# Each case replaces fields of an API on /orders. A plan is the API key plan Partners, except in the fields that it sets.

a plan becomes keyless:
  after: &keyless {plans: [{security: {type: key-less}}]}
  findings:
    - breaking, the plan Partners becomes keyless, so any client can call the API without credentials.
a keyless plan gets another name and ID:
  before: *keyless
  after: {plans: [&open {id: o, name: Open, security: {type: key-less}}]}
  findings: []
a keyless plan is added:
  after: {plans: [{}, *open]}
  findings:
    - breaking, the plan Open is keyless, and opens the API to clients without credentials.
a public path is added:
  after: &health {plans: [{}, {id: o, name: Open, security: {type: key-less}, paths: [/health]}]}
  findings:
    - breaking, the plan Open is keyless, and opens /health to clients without credentials.
a public path is replaced:
  before: *health
  after: {plans: [{}, {id: o, name: Open, security: {type: key-less}, paths: [/docs]}]}
  findings:
    - breaking, the plan Open now serves only /docs.
    - breaking, the plan Open serves /docs instead of /health.
a path is excepted:
  after: &excepted {plans: [{exceptPaths: [/admin]}]}
  findings:
    - breaking, the plan Partners now serves only the API except /admin.
an exception is narrowed:
  before: *excepted
  after: {plans: [{exceptPaths: [/admin/users]}]}
  findings:
    - breaking, the plan Partners serves the API except /admin/users instead of the API except /admin.
a keyed plan is added:
  before: {plans: [*open]}
  after: {plans: [{}, *open]}
  findings:
    - the plan Partners starts to serve its subscribers.
    - the plan Open no longer serves requests with an invalid credential for the plan Partners.
a keyed plan is added beside a public path:
  before: {plans: [&public {id: o, name: Open, security: {type: key-less}, paths: [/health]}]}
  after: {plans: [{}, *public]}
  findings:
    - the plan Partners starts to serve its subscribers.
plans are reordered, renamed and deprecated:
  before: {plans: [{}, {id: q}, *open]}
  after: {plans: [*open, {id: q, name: Gold}, {status: deprecated}]}
  findings: []
approval ends:
  before: {plans: [{validation: manual}]}
  after: {plans: [{validation: auto}]}
  findings:
    - breaking, the plan Partners accepts new subscriptions without approval.
a plan without approval is added:
  before: {plans: [{validation: manual}]}
  after: {plans: [{validation: manual}, {id: q, name: Trial, validation: auto}]}
  findings:
    - breaking, the plan Trial is the first to accept subscriptions without approval.
the key of tokens changes in a property:
  before:
    plans: &jwt [{security: {type: jwt, configuration: {resolverParameter: "{#api.properties['key']}"}}}]
    properties: [{key: key, value: first secret}]
  after: {plans: *jwt, properties: [{key: key, value: second secret}]}
  findings:
    - breaking, the plan Partners may reject credentials that it accepts now, after a change of resolverParameter.
    - breaking, the plan Partners may accept credentials that it rejects now, after a change of resolverParameter.
defaults are written out, and forwarding changes:
  before: {plans: [{security: {type: jwt}}]}
  after: {plans: [{security: {type: jwt, configuration: {signature: RSA_RS256, propagateAuthHeader: false, tokenTypValidation: {enabled: "false"}}}}]}
  findings: []
a resource is renamed, and its secret is rotated:
  before: &issuer
    plans: &oauth [{security: {type: oauth2, configuration: {oauthResource: a}}}]
    resources: [{name: a, type: oauth2, configuration: {authorizationServerUrl: "https://id.test", clientSecret: one}}]
  after:
    plans: [{security: {type: oauth2, configuration: {oauthResource: b}}}]
    resources: [{name: b, type: oauth2, configuration: {authorizationServerUrl: "https://id.test", clientSecret: two}}]
  findings: []
a resource names another issuer:
  before: *issuer
  after: {plans: *oauth, resources: [{name: a, type: oauth2, configuration: {authorizationServerUrl: "https://other.test"}}]}
  findings:
    - breaking, the plan Partners may reject credentials that it accepts now, after a change of oauthResource.
    - breaking, the plan Partners may accept credentials that it rejects now, after a change of oauthResource.

a path moves:
  after: {listeners: [{type: http, paths: [{path: /v2}], entrypoints: [{type: http-proxy}]}]}
  findings:
    - breaking, the route /orders is no longer served.
    - the route /v2 is added.
a keyless API loses its host:
  before: &internal {plans: [*open], listeners: [{type: http, paths: [&private {host: in.test, path: /a}]}]}
  after: {plans: [*open], listeners: [{type: http, paths: [{path: /a}]}]}
  findings:
    - breaking, the route /a is served for more hosts.
a keyless API gets another host, and another path:
  before: *internal
  after: {plans: [*open], listeners: [{type: http, paths: [*private, {host: out.test, path: /a}, {host: in.test, path: /b}]}]}
  findings:
    - breaking, the route out.test/a is added.
    - the route in.test/b is added.
a keyless API gets a tag:
  before: {plans: [*open]}
  after: {plans: [*open], tags: [public]}
  findings:
    - breaking, the API reaches edges that select the tag public.
    - breaking, the API leaves edges without tags.
    - the API leaves edges that exclude the tag public.
a keyless API loses its last tag:
  before: {plans: [*open], tags: [internal]}
  after: {plans: [*open]}
  findings:
    - breaking, the API leaves edges that select the tag internal.
    - breaking, the API reaches edges without tags.
    - the API reaches edges that exclude the tag internal.
a keyless API needs only one of its tags:
  before: {plans: [*open], tags: [eu, internal], tagMatch: all}
  after: {plans: [*open], tags: [eu, internal]}
  findings:
    - breaking, the API reaches edges that lack the tag eu.
    - breaking, the API reaches edges that lack the tag internal.
a second path is not in a filter:
  before: {flows: &byPath [{request: [{policy: resource-filtering, configuration: {blacklist: [{pattern: "/orders/admin/**"}]}}]}]}
  after: {flows: *byPath, listeners: [{type: http, paths: [{path: /orders}, {path: /v2}], entrypoints: [{type: http-proxy}]}]}
  findings:
    - breaking, the resource-filtering step names another path of the API, and may not protect the route /v2.
    - the route /v2 is added.
a TCP host goes:
  before: {listeners: [{type: tcp, hosts: [a.test, b.test]}]}
  after: {listeners: [{type: tcp, hosts: [B.test]}]}
  findings:
    - breaking, the route a.test is no longer served.
a Kafka API is bound to one server:
  before: {type: native, listeners: [{type: kafka, host: events}]}
  after: {type: native, listeners: [{type: kafka, host: events, servers: [private]}]}
  findings:
    - breaking, the route events leaves some of an edge's servers.
encryption is removed:
  before: &encrypted {type: native, flows: [{publish: [{policy: kafka-record-encryption, configuration: {key: /v/t/a}}]}]}
  after: {type: native}
  findings:
    - breaking, the kafka-record-encryption step no longer runs.
encryption leaves topics out:
  before: *encrypted
  after: {type: native, flows: [{publish: [{policy: kafka-record-encryption, configuration: {key: /v/t/a, topics: [b]}}]}]}
  findings:
    - breaking, the kafka-record-encryption step changes its topics, and may admit or reject other requests.
a key is replaced at once:
  before: &both_phases {type: native, flows: [{publish: &key_a [{policy: kafka-record-encryption, configuration: {key: /v/t/a}}], subscribe: *key_a}]}
  after: {type: native, flows: [{publish: &key_b [{policy: kafka-record-encryption, configuration: {key: /v/t/b}}], subscribe: *key_b}]}
  findings:
    - breaking, the kafka-record-encryption step loses a key, so consumers stop at the records that were stored with it. Keep it in previousKeys.
    - breaking, the kafka-record-encryption step stores records that the running version cannot decrypt, on edges that are behind or after a rollback. Deploy the change to subscribe first.
consumers get a new key first:
  before: *both_phases
  after: &prepared {type: native, flows: [{publish: *key_a, subscribe: &both_keys [{policy: kafka-record-encryption, configuration: {key: /v/t/b, previousKeys: [a]}}]}]}
  findings: []
producers get it afterwards:
  before: *prepared
  after: {type: native, flows: [{publish: *key_b, subscribe: *both_keys}]}
  findings:
    - the kafka-record-encryption step encrypts with a new key, which every API that reads these topics needs first.
data keys are replaced sooner:
  before: *encrypted
  after: {type: native, flows: [{publish: [{policy: kafka-record-encryption, configuration: {key: /v/t/a, dataKeyTtlSeconds: 9}}]}]}
  findings: []
an address filter becomes invalid, and is skipped:
  before: {type: native, flows: [{entrypointConnect: [{policy: native-ip-filtering, configuration: {blacklist: [{clientAddress: 192.0.2.1}]}}]}]}
  after: {type: native, flows: [{entrypointConnect: [{policy: native-ip-filtering, configuration: {blacklist: [{clientAddress: 192.0.2.1}, {label: b}]}}]}]}
  findings:
    - breaking, the native-ip-filtering step no longer runs.
masking is removed:
  before: {type: native, flows: [{subscribe: [{policy: kafka-data-masking, configuration: {policies: [{fields: [a]}]}}]}]}
  after: {type: native}
  findings:
    - breaking, the kafka-data-masking step no longer runs.
subscribers get other consumer groups:
  before: {type: message, listeners: [{type: http, entrypoints: [{type: sse}]}]}
  after: {type: message, listeners: [{type: http, entrypoints: [{type: sse, separateCallers: true}]}]}
  findings:
    - breaking, users and keyless streams of sse lose their positions, unless `separateCallers` stays false.
entrypoints go:
  before: {type: message, listeners: [{type: http, entrypoints: [{type: sse}, {type: websocket}]}]}
  after: {type: message, listeners: [{type: http, entrypoints: [{type: websocket, configuration: {publisher: {enabled: false}}}]}]}
  findings:
    - breaking, the entrypoint sse is removed.
    - breaking, publishing over websocket is removed.
a model is replaced by an alias, and another goes:
  before: {type: llm-proxy, endpointGroups: [{name: g, type: llm-proxy, endpoints: [{name: e, type: llm-proxy, configuration: {target: "https://llm.test", models: [{name: a}, {name: b}, {name: c}]}}]}]}
  after: {type: llm-proxy, endpointGroups: [{name: g, type: llm-proxy, endpoints: [{name: e, type: llm-proxy, configuration: {target: "https://llm.test", models: [{name: a, aliases: [b]}]}}]}]}
  findings:
    - breaking, the model c is removed.
a required flow goes:
  before: {flowExecution: {matchRequired: true}, flows: [&admin {selectors: [{type: http, path: /admin}]}]}
  after: {flowExecution: {matchRequired: true}}
  findings:
    - breaking, requests for /admin may match no flow, and get 404.

a step is disabled:
  before: &filtered {flows: [&flow {request: [&filter {policy: ip-filtering, configuration: &list {blacklistIps: [192.0.2.1, 192.0.2.2]}}]}]}
  after: {flows: [{request: [{policy: ip-filtering, configuration: *list, enabled: false}]}]}
  findings:
    - breaking, the ip-filtering step no longer runs.
a step gets a condition:
  before: *filtered
  after: {flows: [{request: [{policy: ip-filtering, configuration: *list, condition: "{#request.method == 'GET'}"}]}]}
  findings:
    - breaking, the ip-filtering step runs only under a new condition.
a selector narrows:
  before: *filtered
  after: {flows: [&narrow {selectors: [{type: http, path: /admin}], request: [*filter]}]}
  findings:
    - breaking, the ip-filtering step runs for fewer requests.
another flow matches better:
  before: *filtered
  after: {flowExecution: {mode: best-match}, flows: [*flow, *admin]}
  findings:
    - breaking, the ip-filtering step is skipped where another flow matches better.
the better flow has the step too:
  before: *filtered
  after: {flowExecution: {mode: best-match}, flows: [*flow, *narrow]}
  findings: []
a step moves into the only plan, with its list in another order:
  before: *filtered
  after: {plans: [{flows: [{request: [{policy: ip-filtering, name: Block, configuration: {blacklistIps: [192.0.2.2, 192.0.2.1]}}]}]}]}
  findings: []
a step moves into one of two plans:
  before: {flows: [*flow], plans: [{}, *open]}
  after: {plans: [*filtered, *open]}
  findings:
    - breaking, the ip-filtering step for the plan Open no longer runs.
a keyless plan without the step comes first:
  before: {plans: [&guarded {security: {type: key-less}, flows: [*flow]}, *open]}
  after: {plans: [*open, *guarded]}
  findings:
    - breaking, the ip-filtering step for the plan Partners no longer runs.
an address is blocked:
  before: &shorter {flows: [{request: [{policy: ip-filtering, configuration: {blacklistIps: [192.0.2.1]}}]}]}
  after: *filtered
  findings:
    - the ip-filtering step may reject more requests.
an address is no longer blocked:
  before: *filtered
  after: *shorter
  findings:
    - breaking, the ip-filtering step denies fewer requests.
other addresses are allowed:
  before: {flows: [{request: [{policy: ip-filtering, configuration: {whitelistIps: [192.0.2.1]}}]}]}
  after: {flows: [{request: [{policy: ip-filtering, configuration: {whitelistIps: [0.0.0.0/0]}}]}]}
  findings:
    - breaking, the ip-filtering step changes its whitelistIps, and may admit or reject other requests.
a first address is blocked:
  after: *shorter
  findings:
    - the ip-filtering step is new, and may reject requests.
a network is blocked:
  before: *shorter
  after: {flows: [{request: [{policy: ip-filtering, configuration: {blacklistIps: [192.0.2.1, 0.0.0.0/0]}}]}]}
  findings:
    - breaking, the ip-filtering step may reject more requests.
an allow list is new:
  after: &allowed {flows: [{request: [&allow {policy: ip-filtering, configuration: {whitelistIps: [192.0.2.1]}}]}]}
  findings:
    - breaking, the ip-filtering step is new, and may reject requests.
an allow list covers more paths:
  before: {flows: [{selectors: [{type: http, path: /admin}], request: [*allow]}]}
  after: *allowed
  findings:
    - breaking, the ip-filtering step may reject more requests.
flows that match equally well change places:
  before: {flowExecution: {mode: best-match}, flows: [*narrow, *admin]}
  after: {flowExecution: {mode: best-match}, flows: [*admin, *narrow]}
  findings:
    - breaking, the ip-filtering step on /admin is skipped where another flow matches better.
a flow is split by method:
  before: &joined {flows: [{selectors: [{type: http, path: /admin, methods: [GET, PUT]}], request: [*allow]}]}
  after: &split
    flows:
      - &reads {selectors: [{type: http, path: /admin, methods: [GET]}], request: [*allow]}
      - {selectors: [{type: http, path: /admin, methods: [PUT]}], request: [*allow]}
  findings: []
flows are joined:
  before: *split
  after: *joined
  findings: []
a flow loses a method:
  before: *joined
  after: {flows: [*reads]}
  findings:
    - breaking, the ip-filtering step on GET, PUT /admin runs for fewer requests.
a redirect is removed:
  before: &hidden {flows: [{request: [&redirect {policy: http-redirect, configuration: &toLogin {rules: [{path: "/admin.*", location: /login}]}}]}]}
  findings:
    - the http-redirect step no longer runs, so its requests may reach the endpoint.
a redirect is added:
  after: *hidden
  findings: []
a redirect gets another pattern:
  before: *hidden
  after: {flows: [{request: [{policy: http-redirect, configuration: {rules: [{path: /admin, location: /login}]}}]}]}
  findings:
    - the http-redirect step loses or changes a rule, so its requests may reach the endpoint.
a redirect gets a selector:
  before: *hidden
  after: {flows: [{selectors: [{type: http, path: /, methods: [GET]}], request: [*redirect]}]}
  findings:
    - the http-redirect step runs for fewer requests, so its requests may reach the endpoint.
a redirect gets a condition:
  before: *hidden
  after: {flows: [{request: [{policy: http-redirect, configuration: *toLogin, condition: &isGet "{#request.method == 'GET'}"}]}]}
  findings:
    - the http-redirect step runs only under a new condition, so its requests may reach the endpoint.
a redirect gets another location and a further rule:
  before: *hidden
  after: {flows: [{request: [{policy: http-redirect, configuration: {rules: [{path: /a, location: /b}, {path: "/admin.*", location: /sso, status: 302}]}}]}]}
  findings: []
a routing rule gets another target:
  before: {flows: [{request: [{policy: dynamic-routing, configuration: {rules: [{pattern: /admin, url: "http://login.test"}]}}]}]}
  after: {flows: [{request: [{policy: dynamic-routing, configuration: {rules: [{pattern: /admin, url: "http://orders.test"}]}}]}]}
  findings:
    - the dynamic-routing step loses or changes a rule, so its requests may reach the endpoint.
a mock is removed:
  before: &mocked {flows: [{request: [{policy: mock, configuration: {status: "200", content: a}}]}]}
  findings:
    - the mock step no longer runs, so its requests may reach the endpoint.
a mock gets another response:
  before: *mocked
  after: {flows: [{request: [{policy: mock, configuration: {status: "201", content: b}}]}]}
  findings: []
a cache becomes one for all applications:
  before: {flows: [{request: [{policy: cache, configuration: {cacheName: c}}]}]}
  after: {flows: [{request: [{policy: cache, configuration: {cacheName: c, scope: API}}]}]}
  findings:
    - breaking, the cache step changes its scope, so clients can get each other's responses.
an error in a condition starts to fail requests:
  before: {flows: [{request: [{policy: transform-headers, condition: &header "{#request.headers['X'][0] == 'a'}"}]}]}
  after: {flows: [{request: [{policy: transform-headers, condition: *header, onExpressionError: fail}]}]}
  findings:
    - breaking, the transform-headers step fails requests for which its condition cannot be evaluated.
a condition gets the safe mode:
  before: {flows: [{request: [{policy: transform-headers, condition: *header}]}]}
  after: {flows: [{request: [{policy: transform-headers, condition: *header, conditionMode: safe}]}]}
  findings:
    - a test of a missing value becomes false, so a step or a plan may apply to other requests.
a condition that needs no optional value becomes strict:
  before: {flows: [{request: [&lenient {policy: transform-headers, condition: *isGet}]}]}
  after: {flows: [{request: [{policy: transform-headers, condition: *isGet, onExpressionError: fail}]}]}
  findings:
    - the transform-headers step fails requests for which its condition cannot be evaluated.
one of two equal conditions is edited and becomes strict:
  before: {flows: [{request: [*lenient, *lenient]}]}
  after: {flows: [{request: [*lenient, {policy: transform-headers, condition: *header, onExpressionError: fail}]}]}
  findings:
    - breaking, the transform-headers step fails requests for which its condition cannot be evaluated.
a condition in a configuration becomes strict:
  before: {flows: [{request: [{policy: cache, configuration: &cachedIf {cacheName: c, responseCondition: *header}}]}]}
  after: {flows: [{request: [{policy: cache, configuration: *cachedIf, onExpressionError: fail}]}]}
  findings:
    - breaking, the cache step fails requests for which its condition cannot be evaluated.
the condition of a flow becomes strict:
  before: {flows: [{selectors: [{type: condition, condition: *header}], request: [*lenient]}]}
  after: {flows: [{selectors: [{type: condition, condition: *header, onExpressionError: fail}], request: [*lenient]}]}
  findings:
    - breaking, a flow fails requests for which its condition cannot be evaluated.
a selection rule becomes strict:
  before: {plans: [{selectionRule: *header}, {id: g, name: Gold}]}
  after: {plans: [{selectionRule: *header, onExpressionError: fail}, {id: g, name: Gold}]}
  findings:
    - breaking, the plan Gold loses requests that the plan Partners rejects first, also if its selection rule fails to evaluate.

a limit tightens:
  before: &high {flows: [{request: [{policy: rate-limit, configuration: {rate: {limit: 100}}}]}]}
  after: &low {flows: [{request: [{policy: rate-limit, configuration: {addHeaders: true, rate: {limit: 100, periodTimeUnit: MINUTES}}}]}]}
  findings:
    - the rate-limit step tightens from 100 requests per second to 100 requests per minute.
a limit rises:
  before: *low
  after: *high
  findings: []
a limit is new:
  after: {plans: [*low]}
  findings:
    - the rate-limit step for the plan Partners sets a new limit of 100 requests per minute.
a limit is removed:
  before: *low
  findings:
    - the rate-limit step no longer runs.
a limit becomes one for each edge, and tightens:
  before: *high
  after: {flows: [{request: [{policy: rate-limit, configuration: {mode: local, rate: {limit: 50}}}]}]}
  findings:
    - the rate-limit step changes its mode, and may admit or reject other requests.
    - the rate-limit step tightens from 100 requests per second to 50 requests per second.
a limit no longer holds without its owner:
  before: &strict {flows: [{request: [{policy: rate-limit, configuration: {onUnreachable: closed, rate: {limit: 100}}}]}]}
  after: *high
  findings:
    - the rate-limit step changes its onUnreachable, and may admit or reject other requests.
a limit is rewritten:
  before: *strict
  after: {flows: [{request: [{policy: rate-limit, configuration: {mode: exact, errorStrategy: BLOCK_ON_INTERNAL_ERROR, rate: {limit: 6000, periodTimeUnit: MINUTES}}}]}]}
  findings: []

a step is added before a filter:
  before: *filtered
  after: &cleaned {flows: [{request: [&clean {policy: transform-headers, configuration: {removeHeaders: [X-Forwarded-For]}}, *filter]}]}
  findings: []
steps change places:
  before: *cleaned
  after: {flows: [{request: [*filter, *clean]}]}
  findings:
    - the ip-filtering step moves before the transform-headers step, and may decide differently.

a CORS origin is replaced:
  before: &cors {listeners: [{type: http, cors: {enabled: true, allowOrigin: ["https://a.test"], allowHeaders: [X-Id]}}]}
  after: {listeners: [{type: http, cors: {enabled: true, allowOrigin: ["https://b.test"], allowHeaders: [x-id]}}]}
  findings:
    - breaking, the CORS origin https://a.test is removed.
    - the CORS origin https://b.test is added.
every CORS origin is allowed:
  before: *cors
  after: {listeners: [{type: http, cors: {enabled: true, allowOrigin: ["*"], allowHeaders: [X-Id]}}]}
  findings:
    - the CORS origin * is added.
an MCP tool is renamed:
  before: {listeners: [{type: http, entrypoints: [{type: mcp, configuration: {tools: [{toolDefinition: {name: list}, gatewayMapping: &get {http: {method: GET, path: /}}}]}}]}]}
  after: {listeners: [{type: http, entrypoints: [{type: mcp, configuration: {tools: [{toolDefinition: {name: search}, gatewayMapping: *get}]}}]}]}
  findings:
    - breaking, the tool list is removed.
    - the tool search is added.
consent moves to another cluster:
  before: &consent {listeners: [{type: route, allow: [{cluster: eu, namespaces: [shop]}]}]}
  after: {listeners: [{type: route, allow: [{cluster: us, namespaces: [shop]}]}]}
  findings:
    - breaking, routes of the namespace shop in the cluster eu can no longer name the API.
    - routes of the namespace shop in the cluster us can now name the API.
every namespace gets consent:
  before: *consent
  after: &all-namespaces {listeners: [{type: route, allow: [{cluster: EU, namespaces: ["*"]}]}]}
  findings:
    - routes of unlisted namespaces in the cluster eu can now name the API.
consent narrows to one namespace:
  before: *all-namespaces
  after: *consent
  findings:
    - breaking, routes of unlisted namespaces in the cluster eu can no longer name the API.
