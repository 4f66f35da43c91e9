//! `review ask|accept|reject|show`.

use tidegate_proto::admin::v1::{
    GetReviewRequest, ReviewRequest, review_service_client::ReviewServiceClient,
};

use super::idempotency::idempotency_key;
use crate::{
    args::{Global, ReviewArgs, ReviewCommand},
    connection,
    failure::Failure,
    output, render,
};

pub(super) async fn run(global: &Global, command: ReviewCommand) -> Result<(), Failure> {
    let mut client = ReviewServiceClient::new(connection::connect(global).await?);
    let request = |args: ReviewArgs| ReviewRequest {
        environment: global.environment.clone(),
        api: args.api,
        message: args.message.unwrap_or_default(),
        if_match: args.if_match.unwrap_or_default(),
        idempotency_key: idempotency_key(),
    };
    let (response, outcome) = match command {
        ReviewCommand::Ask(args) => (client.ask_review(request(args)).await?, "review requested"),
        ReviewCommand::Accept(args) => {
            (client.accept_review(request(args)).await?, "draft accepted")
        }
        ReviewCommand::Reject(args) => (
            client.reject_review(request(args)).await?,
            "changes requested",
        ),
        ReviewCommand::Show { api } => {
            let environment = global.environment.clone();
            let review = client
                .get_review(GetReviewRequest { environment, api })
                .await?
                .into_inner();
            if review.state.is_empty() {
                output::note(&format!(
                    "environment {} requires no review",
                    global.environment
                ));
            }
            return output::one(global.output, &render::review(&review));
        }
    };
    let review = response.get_ref();
    let sentence = format!("{}: {outcome}", review.api_name);
    output::outcome(global.output, &sentence, &render::review(review))
}
