//! Examples at the end of `--help`. A test parses every line that begins with two spaces as a command.

pub(super) const LOGIN: &str = "Examples:
  tidegate login --server 10.0.0.1,10.0.0.2 --ca ca.pem --token-file admin-token
  tidegate login --context staging --server 10.1.0.1 --ca staging.pem --token-file token
  tidegate login --server 10.0.0.1 --ca ca.pem --user ada --default-env production
  tidegate login --server 10.0.0.1 --ca ca.pem --oidc";

pub(super) const APPLY: &str = "Examples:\n  tidegate apply -f orders.yaml                   # stores a draft; edges are unchanged\n  tidegate apply -f orders.yaml --deploy --wait   # also deploys it to the edges\n  tidegate apply -f definitions --managed-by shop --prune";

pub(super) const IMPORT: &str = "Examples:\n  tidegate import petstore.yaml\n  tidegate import petstore.yaml --context-path /pets --target https://pets.example.com/v1\n  tidegate import shop.wsdl\n  tidegate import events.asyncapi.yaml --target kafka://127.0.0.1:9092\n\nThe new API is stopped and has no plans: add one with tidegate edit, then run tidegate start.";

pub(super) const MCP_GENERATE: &str = "Examples:
  tidegate mcp generate Petstore -f petstore.yaml --dry-run
  tidegate mcp generate Petstore -f petstore.yaml --tag pets --operation getOrder

The entrypoint mcp is added if the API has none. Edges serve the tools after tidegate deploy.";

pub(super) const TEST: &str = "Examples:
  tidegate test -f definitions --junit results.xml
  tidegate test -f orders.test.yaml --filter partner
  tidegate test -f definitions --url https://staging.example.com

With --url, the API key or token of a plan such as Partners is read from the
variable TIDEGATE_TEST_CREDENTIAL_PARTNERS.";

pub(super) const MIGRATE: &str = "Examples:
  tidegate migrate --from https://gravitee.example.com --dry-run
  tidegate migrate --from https://gravitee.example.com --from-token-file token
  tidegate migrate --from https://gravitee.example.com --overwrite api/Orders

Without flags, the credentials are read from GRAVITEE_TOKEN, or GRAVITEE_USER
and GRAVITEE_PASSWORD, and the secret from GRAVITEE_ENCRYPTION_SECRET.

Another run also stops and removes here what was stopped or deleted in Gravitee.
The exit code is 1 if an object needs work. -o wide lists every finding.";

pub(super) const DIFF: &str = "Examples:
  tidegate diff -f orders.yaml
  tidegate diff -f orders.yaml --live        # compares with what edges run
  tidegate diff -f definitions --format markdown > comment.md
  tidegate diff -f definitions --exit-code   # for pipelines: 4 if there are differences";

pub(super) const EXPORT: &str = "Examples:\n  tidegate export Orders > orders.yaml\n  tidegate export Orders --number 3   # deployment 3\n  tidegate export Orders --format gravitee --exclude members,groups\n  tidegate export --all definitions";

pub(super) const GET: &str = "Examples:
  tidegate get apis
  tidegate get apis --category finance
  tidegate get api Orders -o yaml";

pub(super) const DEPLOY: &str = "Examples:
  tidegate deploy Orders --label v7 --wait
  tidegate deploy Orders --waves 10%,50%,100% --soak 5m --max-error-rate 1% --wait
  tidegate deploy Orders --waves region=eu-west:10%,region=eu-west,100% --approval
  tidegate deploy Colours --kind dictionary

Unless --timeout is given, --wait lasts until a rollout ends. It fails if that is rolled back.";

pub(super) const ROLLOUT: &str = "Examples:
  tidegate deploy Orders --waves 10%,100% --approval   # starts a rollout
  tidegate rollout status Orders -o wide               # with every edge
  tidegate rollout resume Orders
  tidegate rollout status Orders --wait
  tidegate rollout abort Orders --wait";

pub(super) const PROMOTE: &str = "Examples:
  tidegate promote Orders --env staging --to production --dry-run
  tidegate promote Orders --env staging --to production
  tidegate deploy Orders --env production";

pub(super) const DEBUG: &str = "Examples:\n  tidegate debug Orders --request order.http\n  tidegate debug Orders --request order.http --edge fra-1 -o wide\n\nThe file contains a request such as GET /orders/7, or the output of curl -v.";

pub(super) const BACKUP: &str = "Examples:
  tidegate cluster backup --to /var/backups/tidegate/
  tidegate cluster backup --to new.backup --incremental-from full.backup
  tidegate cluster backup --to full.backup.age --encrypt-to AGE_RECIPIENT
  tidegate cluster backup verify new.backup full.backup";

pub(super) const RESTORE: &str = "Example:
  tidegate cluster restore full.backup --data-dir /var/lib/tidegate \\
    --cluster-key cluster.key --root-key root.key";

pub(super) const SUBSCRIBE: &str = "Examples:\n  tidegate subscription create --api Orders --plan Gold --app shop\n  tidegate subscription create --api Orders --plan Gold --app shop --api-key my-own-key-123\n  tidegate subscription create --api Orders --plan Push --app shop --callback-url URL\n  tidegate subscription create -f subscriptions.json\n\nThe file contains JSON objects with the fields api, plan and app, and optionally apiKey,\nstartingAt, endingAt, metadata and consumerConfiguration.";

pub(super) const TOKEN: &str = "Examples:
  tidegate token create ada --role admin --write ada.token
  tidegate token create pipeline --user ada --write pipeline.token
  tidegate token create --kind edge --tags eu --write fra-1.join
  tidegate token create --kind node --write node.join";

pub(super) const ROLE: &str = "Examples:
  tidegate role create planner --scope api --permission DEFINITION=R --permission PLAN=CRUD
  tidegate role create eu-publisher --scope environment --permission API=CRUD --tag eu
  tidegate describe role API:PRIMARY_OWNER   # shows all permissions of the scope";

pub(super) const MEMBER: &str = "Examples:
  tidegate member add ada --group payments
  tidegate member add group:payments --api Orders --role OWNER
  tidegate member add ada --in-environment --env staging --role API_PUBLISHER";

pub(super) const AUDIT: &str = "Examples:
  tidegate audit list --api Orders --since 2h -o wide
  tidegate audit list --organization --actor ada -o json";

pub(super) const LOGS: &str = "Examples:
  tidegate logs Orders --status 5xx --since 2h
  tidegate logs --request-id ID --details
  tidegate logs Orders --follow
  tidegate logs --application shop --since 1d --csv > shop.csv

Filters can be repeated, except for the times, --path and --min-latency.";

pub(super) const STATS: &str = "Examples:
  tidegate stats                                  # the last hour
  tidegate stats Orders --since 1d --interval 1h
  tidegate stats --by application --sort errors
  tidegate stats Orders --health";

pub(super) const DEV: &str = "Examples:
  tidegate dev                         # one node, one edge and sample APIs
  tidegate dev --nodes 3 --edges 2
  tidegate dev --ephemeral --no-sample";

pub(super) const DESCRIBE: &str = "Examples:
  tidegate describe api Orders
  tidegate describe app shop -o yaml";

pub(super) const EDIT: &str = "Examples:
  tidegate edit Orders
  tidegate edit dictionary Colours";

pub(super) const DELETE: &str = "Examples:
  tidegate delete api Orders --dry-run
  tidegate delete api Orders --close-plans";

pub(super) const LINT: &str = "Examples:
  tidegate lint -f orders.yaml
  tidegate lint -f definitions --strict";

pub(super) const EXPLAIN: &str = "Examples:
  tidegate explain                       # lists the policies
  tidegate explain rate-limit
  tidegate explain api.listeners.paths";

pub(super) const SCORE: &str = "Examples:
  tidegate score petstore.yaml
  tidegate score 'specs/**/*.yaml' --ruleset team.yaml --format sarif
  tidegate score --api Orders";

pub(super) const HISTORY: &str = "Examples:
  tidegate history Orders
  tidegate history dictionary Colours";

pub(super) const ROLLBACK: &str = "Examples:
  tidegate rollback Orders --to 3 --dry-run
  tidegate rollback Orders --to 3 --wait";

pub(super) const STATUS: &str = "Examples:
  tidegate status
  tidegate status Orders -o wide";

pub(super) const APP: &str = "Examples:
  tidegate app create shop
  tidegate app create shop --client-id shop-web   # for JWT and OAuth2 plans";
