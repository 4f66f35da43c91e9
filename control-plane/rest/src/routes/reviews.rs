//! Reviews of the draft of an API.

use http::Method;
use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_proto::admin::v1::ReviewRequest;
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations};
use crate::{
    caller::Caller,
    input::{Input, Nothing, Presence, RequestPart},
    operation::Operation,
    response::NoContent,
};

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "reviewsAsk",
            (Method::POST, "/apis/{apiId}/reviews/_ask"),
            "Submits the draft for review",
            ask,
        )?
        .conditional(),
        Operation::new(
            "reviewsAccept",
            (Method::POST, "/apis/{apiId}/reviews/_accept"),
            "Accepts the draft, so that it can be deployed",
            accept,
        )?
        .conditional(),
        Operation::new(
            "reviewsReject",
            (Method::POST, "/apis/{apiId}/reviews/_reject"),
            "Requests changes to the draft",
            reject,
        )?
        .conditional(),
    ])
}

#[derive(Debug, Deserialize, JsonSchema)]
struct ReviewComment {
    /// Stored with the new state of the review.
    #[serde(default)]
    #[schemars(length(max = 1024))]
    message: Option<String>,
}

impl RequestPart for ReviewComment {
    const PRESENCE: Presence = Presence::Optional;
}

type ReviewInput = Input<OfApi, Nothing, ReviewComment>;

fn request(caller: &Caller, input: ReviewInput) -> ReviewRequest {
    ReviewRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        message: input.body.message.unwrap_or_default(),
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
    }
}

async fn ask(caller: Caller, input: ReviewInput) -> Result<NoContent, Problem> {
    caller.reviews().ask_review(request(&caller, input)).await?;
    Ok(NoContent)
}

async fn accept(caller: Caller, input: ReviewInput) -> Result<NoContent, Problem> {
    caller
        .reviews()
        .accept_review(request(&caller, input))
        .await?;
    Ok(NoContent)
}

async fn reject(caller: Caller, input: ReviewInput) -> Result<NoContent, Problem> {
    caller
        .reviews()
        .reject_review(request(&caller, input))
        .await?;
    Ok(NoContent)
}
