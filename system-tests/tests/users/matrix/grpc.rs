//! The methods of `tidegate.admin.v1` and of the inbox, with requests that are built from their descriptors. The
//! portal's other methods depend on visibility and membership instead of roles, and have tests of their own.

use std::collections::BTreeMap;

use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};
use serde_json::{Map, Value, json};
use tidegate_testkit::System;
use tonic::{Code, Status, codegen::http::Request, transport::Channel};

use super::{
    Interface, Outcome,
    fixture::{Fixture, is_hidden},
    transport,
};
use crate::users::caller::{PASSWORD, api};

pub(super) struct Grpc {
    channel: Channel,
    methods: BTreeMap<String, MethodDescriptor>,
}

impl Interface for Grpc {
    const NAME: &str = "grpc";

    async fn connect(system: &System) -> anyhow::Result<Self> {
        let pool = DescriptorPool::decode(tidegate_proto::FILE_DESCRIPTOR_SET)?;
        let mut methods = BTreeMap::new();
        for service in pool.services().filter(|service| {
            service.package_name() == "tidegate.admin.v1" || service.name() == "InboxService"
        }) {
            let prefix = service.name().trim_end_matches("Service");
            methods.extend(
                service
                    .methods()
                    .map(|method| (format!("{prefix}.{}", method.name()), method)),
            );
        }
        Ok(Self {
            channel: transport::connect(system, "grpc").await?,
            methods,
        })
    }

    fn operations(&self) -> Vec<String> {
        // Its caller is the root key, so it rejects even an administrator.
        let names = self
            .methods
            .keys()
            .filter(|name| *name != "Recovery.RecoverToken");
        names.cloned().collect()
    }

    fn names_no_object(&self, operation: &str) -> bool {
        operation.starts_with("Quota.")
    }

    async fn call(
        &self,
        operation: &str,
        token: &str,
        fixture: &Fixture,
    ) -> anyhow::Result<Outcome> {
        let method = &self.methods[operation];
        let input = method.input();
        let fields = input.fields().filter_map(|field| {
            Some((
                field.name().to_owned(),
                value(operation, field.name(), fixture)?,
            ))
        });
        let message = DynamicMessage::deserialize(
            input.clone(),
            Value::Object(fields.collect::<Map<_, _>>()),
        )?
        .encode_to_vec();
        let request = Request::post(format!(
            "/{}/{}",
            method.parent_service().full_name(),
            method.name()
        ))
        .header("content-type", "application/grpc")
        .header("authorization", format!("Bearer {token}"))
        .body(
            [
                &[0][..],
                &u32::try_from(message.len())?.to_be_bytes(),
                &message,
            ]
            .concat(),
        )?;
        let (_, headers, body) =
            transport::send(&self.channel, request, method.is_server_streaming()).await?;
        let status = Status::from_header_map(&headers).unwrap_or_else(|| Status::ok(""));
        let is_rejected = match status.code() {
            Code::PermissionDenied => true,
            Code::NotFound => is_hidden(status.message()),
            Code::Unauthenticated if operation == "Login.Login" => false,
            Code::Internal | Code::Unknown | Code::Unimplemented | Code::Unauthenticated => {
                anyhow::bail!("{operation}: {status}")
            }
            _ => false,
        };
        Ok(Outcome {
            is_rejected,
            text: format!(
                "{:?} {} {}",
                status.code(),
                status.message(),
                String::from_utf8_lossy(&body)
            ),
        })
    }
}

/// Returns the value of a request's field; `None` leaves the default.
fn value(operation: &str, field: &str, fixture: &Fixture) -> Option<Value> {
    let (service, method) = operation.split_once('.')?;
    let subscription =
        || json!({"api": fixture.api(), "plan": "Keyed", "application": fixture.application()});
    Some(match (service, field) {
        (_, "environment") => json!(fixture.environment),
        (_, "target_environment") => json!(if fixture.environment == "other" {
            "DEFAULT"
        } else {
            "other"
        }),
        ("Audit", "application") => return None,
        ("Automation", "kind") => json!("api"),
        ("Automation", "hrid" | "object") => json!(fixture.event.split('.').next()),
        ("Automation", "managed_by") => json!("terraform"),
        ("Automation", "specification") => json!("{}"),
        ("Automation", "dry_run") => json!(true),
        ("Alert", "api") | ("Rollout", "asset") => return None,
        ("Analytics", "filter") => json!({"apis": [fixture.api()]}),
        (_, "api") => json!(fixture.api()),
        (_, "application") => json!(fixture.application()),
        ("Application", "name") if method == "UpdateApplication" => json!(fixture.application()),
        ("Api", "action") => json!("ACTION_STOP"),
        (_, "plan") => json!("Keyed"),
        (_, "subscriptions") => json!([subscription()]),
        ("Subscription" | "Webhook", "id" | "subscription") => json!(fixture.subscription),
        ("Subscription", "key") if method != "SearchSubscriptions" => json!(fixture.key),
        ("Page", "page") => json!(fixture.name),
        ("Page", "id") => json!(fixture.subscription),
        ("Page", "document") => {
            json!(json!({"api": fixture.api(), "type": "folder", "title": "New"}).to_string())
        }
        ("Token", "id") => json!(fixture.token),
        ("Asset", "kind") => json!("ASSET_KIND_DICTIONARY"),
        ("Gateway", "kind") => json!("route"),
        ("Resource", "kind") => json!("user-group"),
        ("Alert", "alert") if method == "MuteAlert" => json!(fixture.name),
        (_, "asset" | "certificate" | "notifier" | "resource" | "user") => json!(fixture.name),
        (_, "name" | "id" | "key") if service != "Subscription" => {
            json!(format!("new-{}", fixture.name))
        }
        (_, "target") => {
            json!({"kind": "TARGET_KIND_API", "environment": fixture.environment, "id": fixture.api()})
        }
        (_, "member") if method == "TransferOwnership" => {
            json!({"kind": "MEMBER_KIND_USER", "name": fixture.caller_name()})
        }
        (_, "member") => json!({"kind": "MEMBER_KIND_USER", "name": fixture.name}),
        (_, "text_documents") => json!([{"text": api(&fixture.api(), "  description: changed\n")}]),
        (_, "document_text") => json!("{\"name\": \"Keyed\"}"),
        (_, "request") => json!({"method": "GET", "target": "/"}),
        (_, "password") => json!(PASSWORD),
        (_, "display_name") => json!("changed"),
        (_, "number" | "from") => json!(1),
        (_, "node_id" | "with_node" | "to_node") => json!(99),
        (_, "expires_ms") => json!(4_000_000_000_000_u64),
        _ => return None,
    })
}
