//! One object of each kind, all with the same prefix in their names.

use anyhow::Context as _;

use crate::users::caller::{Caller, api};

pub(super) struct Fixture {
    pub name: String,
    pub environment: String,
    /// REST's ID of the first deployment.
    pub event: String,
    pub plan: String,
    pub subscription: String,
    pub key: String,
    /// ID of a token of the user `name`, who is a member of the API.
    pub token: String,
}

impl Fixture {
    pub(super) fn create(
        admin: &Caller<'_>,
        name: &str,
        environment: &str,
    ) -> anyhow::Result<Self> {
        let named = |kind: &str, name: &str, spec: &str| {
            format!(
                "---\napiVersion: tidegate/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {spec}\n"
            )
        };
        let manifest = |kind: &str, spec: &str| named(kind, name, spec);
        let page = format!("{{api: {name}-api, type: markdown}}");
        let of_portal = format!("{name}-portal");
        let documents = [
            api(&format!("{name}-api"), "  metadata: [{key: team}]\n"),
            manifest("Dictionary", "{type: manual, properties: {a: b}}"),
            manifest(
                "Notifier",
                "{events: [REVIEW_OK], email: {to: [team@example.com]}}",
            ),
            manifest(
                "Alert",
                &format!("{{api: {name}-api, condition: {{type: NO_TRAFFIC}}}}"),
            ),
            manifest(
                "Certificate",
                &format!(
                    "{{api: {name}-api, hosts: [{name}.test], certificate: 'secret://file/a', key: 'secret://file/a'}}"
                ),
            ),
            manifest(
                "SharedPolicyGroup",
                "{apiType: proxy, phase: request, steps: []}",
            ),
            manifest("Group", "{}"),
            manifest("Page", &page),
            named("Page", &of_portal, "{type: markdown, published: true}"),
            manifest("Category", "{}"),
            manifest("Ruleset", "{payload: 'rules: {}'}"),
        ];
        admin.apply(
            &documents.concat(),
            &format!("--deploy --env {environment}"),
        )?;
        let run = |line: &str| admin.json(&format!("{line} --env {environment}"));
        let id =
            |value: &serde_json::Value| value["id"].as_str().map(str::to_owned).context("an ID");
        run(&format!("app create {name}-app"))?;
        let created = run(&format!(
            "sub create --api {name}-api --plan Keyed --app {name}-app"
        ))?;
        let subscription = id(&created)?;
        run(&format!("user create {name} --no-password"))?;
        run(&format!("member add {name} --api {name}-api"))?;
        Ok(Self {
            name: name.to_owned(),
            environment: environment.to_owned(),
            event: id(&run(&format!("get api {name}-api"))?)? + ".1",
            key: id(&run(&format!("key list --subscription {subscription}"))?[0])?,
            token: id(&run(&format!("token create spare --user {name}"))?)?,
            plan: created["plan"].as_str().context("a plan")?.to_owned(),
            subscription,
        })
    }

    pub(super) fn api(&self) -> String {
        format!("{}-api", self.name)
    }

    pub(super) fn application(&self) -> String {
        format!("{}-app", self.name)
    }

    pub(super) fn caller_name(&self) -> String {
        format!("{}-caller", self.name)
    }

    /// Returns a caller who has `role` in this fixture.
    pub(super) fn caller<'a>(&self, admin: &Caller<'a>, role: &str) -> anyhow::Result<Caller<'a>> {
        let Some((scope, role)) = role.split_once('.') else {
            return admin.token(role, "--role viewer");
        };
        let target = match scope {
            "org" => "--organization".to_owned(),
            "env" => "--in-environment".to_owned(),
            "api" => format!("--api {}", self.api()),
            _ => format!("--app {}", self.application()),
        };
        let name = self.caller_name();
        let caller = admin.user(&name, &[])?;
        admin.ok(&match role {
            "PRIMARY_OWNER" => format!("member transfer {name} {target}"),
            _ => format!("member add {name} {target} --role {role}"),
        })?;
        Ok(caller)
    }
}

/// Returns whether a "not found" message is about an object that has members.
pub(super) fn is_hidden(message: &str) -> bool {
    [
        "API ",
        "application ",
        "subscription ",
        "page ",
        "notifier ",
        "alert ",
        "certificate ",
        "there is no such API key",
    ]
    .iter()
    .any(|kind| message.starts_with(kind))
}
