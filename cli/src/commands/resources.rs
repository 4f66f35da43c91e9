//! `get`, `describe` and `delete` for every kind.

use serde_json::Value;

use super::{
    impact::{Action, Change},
    kinds::Kind,
    routes, routing_delete,
};
use crate::{
    args::{DeleteArgs, Global},
    failure::Failure,
    output,
};

pub(super) async fn get(global: &Global, kind: &Kind, name: Option<String>) -> Result<(), Failure> {
    let value = match name {
        Some(name) => kind.client.get(global, name).await?,
        None => Value::Array(kind.client.list_to_print(global).await?),
    };
    print(global, kind, value)
}

pub(super) async fn describe(global: &Global, kind: &Kind, name: String) -> Result<(), Failure> {
    print(global, kind, kind.client.describe(global, name).await?)
}

/// A dry run never reaches the kind's client, so that no kind can overlook the flag.
pub(super) async fn delete(global: &Global, args: DeleteArgs) -> Result<(), Failure> {
    if routes::is_routing(args.kind) {
        return Box::pin(routing_delete::run(global, args)).await;
    }
    if !args.dry_run {
        return args.kind.client.delete(global, args).await;
    }
    if !args.kind.is_deployable {
        return Err(Failure::usage(
            "--dry-run applies only to gateways, routes and the kinds that `deploy` accepts",
        ));
    }
    let change = Change::new(Action::Delete, args.kind.asset, &args.name);
    change.dry_run(global).await
}

fn print(global: &Global, kind: &Kind, value: Value) -> Result<(), Failure> {
    match value {
        Value::Array(rows) => output::list(global.output, kind.columns, rows),
        value => match kind.nested_table {
            Some(nested) => output::one_with_table(global.output, value, nested),
            None => output::one(global.output, &value),
        },
    }
}
