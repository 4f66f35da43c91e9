//! Creates, reads, updates and deletes one application.

use http::Method;
use tidegate_proto::admin::v1::{
    self as proto, CreateApplicationRequest, UpdateApplicationRequest,
};
use tidegate_wire::problem::Problem;

use super::{
    application::{Application, Definition},
    members::{Team, set_groups},
};
use crate::{
    caller::Caller,
    input::{Input, Nothing},
    operation::{Operation, Operations},
    response::{Created, Found},
    routes::applications::{OfApplication, delete, find},
};

pub(super) fn operations() -> Operations {
    const ONE: &str = "/applications/{applicationId}";
    Ok(vec![
        Operation::new(
            "createApplication",
            (Method::POST, "/applications"),
            "Creates an application",
            create,
        )?,
        Operation::new(
            "getApplication",
            (Method::GET, ONE),
            "Shows an application",
            get,
        )?,
        Operation::new(
            "updateApplication",
            (Method::PUT, ONE),
            "Updates an application and its subscriptions",
            update,
        )?
        .conditional(),
        Operation::new(
            "deleteApplication",
            (Method::DELETE, ONE),
            "Deletes an application with its subscriptions",
            delete,
        )?,
    ])
}

async fn create(
    caller: Caller,
    mut input: Input<Nothing, Nothing, Definition>,
) -> Result<Created<Application>, Problem> {
    let groups = input.body.groups.take();
    let wanted = input.body.over(proto::Application::default())?;
    let request = CreateApplicationRequest {
        environment: caller.environment.clone(),
        name: wanted.name,
        description: wanted.description,
        client_id: wanted.client_id,
        client_certificate: wanted.client_certificate,
        idempotency_key: caller.idempotency_key.clone(),
    };
    let created = caller.applications().create_application(request).await?;
    finish(&caller, created.into_inner(), groups)
        .await
        .map(Created)
}

async fn get(caller: Caller, input: Input<OfApplication>) -> Result<Found<Application>, Problem> {
    let found = find(&caller, input.path.application_id).await?;
    finish(&caller, found, None).await.map(Found)
}

async fn update(
    caller: Caller,
    mut input: Input<OfApplication, Nothing, Definition>,
) -> Result<Found<Application>, Problem> {
    let groups = input.body.groups.take();
    let stored = find(&caller, input.path.application_id).await?;
    let wanted = input.body.over(stored)?;
    let request = UpdateApplicationRequest {
        environment: caller.environment.clone(),
        application: wanted.id,
        name: wanted.name,
        description: wanted.description,
        client_id: wanted.client_id,
        client_certificate: wanted.client_certificate,
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    let updated = caller.applications().update_application(request).await?;
    finish(&caller, updated.into_inner(), groups)
        .await
        .map(Found)
}

/// Sets the groups that a request lists, and returns the response.
async fn finish(
    caller: &Caller,
    stored: proto::Application,
    groups: Option<Vec<String>>,
) -> Result<Application, Problem> {
    if let Some(groups) = groups
        && let Err(mut problem) = set_groups(caller, &stored.id, groups).await
    {
        problem.message = format!(
            "application {} is stored, but not all of its groups: {}",
            stored.id, problem.message
        );
        return Err(problem);
    }
    let team = Team::read(caller, &stored.id).await?;
    Ok(Application::new(stored, team))
}
