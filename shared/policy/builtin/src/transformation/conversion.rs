//! Steps that convert a body into another media type, with schemas that may have to be fetched.

use bytes::Bytes;
use http::{HeaderValue, StatusCode};
use tidegate_policy::{
    Compiled, CostEstimate, Exchange, Failure, Outcome, Phase, Progress, Services,
};

use crate::support::{
    half::{EitherHalf, MessageSide, on_either_half},
    schema_registry::SchemaError,
};

/// Deferred conversion that produces the new body; it may run on another thread.
pub(crate) type ConversionJob = Box<dyn FnOnce() -> Result<Vec<u8>, String> + Send>;

/// A conversion of bodies.
pub(crate) trait Conversion: Send + Sync {
    /// Error key used when the body cannot be converted.
    const FAILURE_KEY: &'static str;
    /// Message of that failure.
    const FAILURE_MESSAGE: &'static str;

    /// Media type of the result.
    fn media_type(&self) -> &'static str;

    /// Resolves the schemas for a body and returns the job that converts it.
    async fn prepare(
        &self,
        body: Bytes,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<ConversionJob, SchemaError>;
}

/// Builds the step that converts the body of `phase`. An empty body is left unchanged.
pub(crate) fn conversion_step(conversion: impl Conversion + 'static, phase: Phase) -> Compiled {
    on_either_half(ConversionStep(conversion), MessageSide::needs_in(phase))
}

struct ConversionStep<C>(C);

impl<C: Conversion> EitherHalf for ConversionStep<C> {
    fn run<'a>(
        &'a self,
        half: MessageSide,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let Some(body) = half.body(exchange).cloned() else {
            return Progress::CONTINUE;
        };
        Progress::waiting(async move {
            let converted = self.convert(half, body, exchange, services).await;
            converted.map_or_else(Outcome::Fail, |()| Outcome::Continue)
        })
    }
}

impl<C: Conversion> ConversionStep<C> {
    async fn convert(
        &self,
        half: MessageSide,
        body: Bytes,
        exchange: &mut Exchange,
        services: &Services,
    ) -> Result<(), Box<Failure>> {
        let effort = CostEstimate::for_bytes(body.len());
        let job = self
            .0
            .prepare(body, exchange, services)
            .await
            .map_err(Self::failure)?;
        let converted = services
            .run_or_offload(effort, &(), move |()| job())
            .await?;
        let media_type = HeaderValue::from_static(self.0.media_type());
        converted
            .and_then(|body| half.convert_body(exchange, body, media_type))
            .map_err(|cause| Self::failure(cause.into()).into())
    }

    fn failure(error: SchemaError) -> Failure {
        let failure = Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
            .with_key(C::FAILURE_KEY)
            .with_message(C::FAILURE_MESSAGE);
        match error {
            SchemaError::Permanent(cause) => failure.with_cause(cause),
            SchemaError::Temporary(cause) => failure.with_cause(cause).temporary(),
            SchemaError::Shed(shed) => shed.into(),
        }
    }
}
