//! Steps that convert a body into another media type, with schemas that may have to be fetched.

use bytes::Bytes;
use http::{HeaderValue, StatusCode};
use tidegate_policy::{Compiled, Effort, Exchange, Failure, Outcome, Phase, Progress, Services};

use crate::support::half::{EitherHalf, Half, on_either_half};

/// Makes a new body, where that holds up nobody.
pub(crate) type Making = Box<dyn FnOnce() -> Result<Vec<u8>, String> + Send>;

/// A conversion of bodies.
pub(crate) trait Conversion: Send + Sync {
    /// Key of the failure when the body cannot be converted.
    const FAILURE_KEY: &'static str;
    /// What the client is told then.
    const FAILURE_MESSAGE: &'static str;

    /// Media type of the result.
    fn media_type(&self) -> &'static str;

    /// Finds the schemas of a body, and says how the new one is made with them.
    async fn making(
        &self,
        body: Bytes,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<Making, String>;
}

/// Makes the step that converts the body of `phase`. An empty body stays as it is.
pub(crate) fn converting(conversion: impl Conversion + 'static, phase: Phase) -> Compiled {
    on_either_half(Converting(conversion), Half::needs_in(phase))
}

struct Converting<C>(C);

impl<C: Conversion> EitherHalf for Converting<C> {
    fn run<'a>(
        &'a self,
        half: Half,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let Some(body) = half.body(exchange).cloned() else {
            return Progress::CONTINUE;
        };
        let media_type = HeaderValue::from_static(self.0.media_type());
        Progress::waiting(async move {
            let converted = self.converted(body, exchange, services).await;
            match converted.and_then(|body| half.convert_body(exchange, body, media_type)) {
                Ok(()) => Outcome::Continue,
                Err(cause) => Outcome::fail(
                    Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                        .with_key(C::FAILURE_KEY)
                        .with_message(C::FAILURE_MESSAGE)
                        .with_cause(cause),
                ),
            }
        })
    }
}

impl<C: Conversion> Converting<C> {
    async fn converted(
        &self,
        body: Bytes,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<Vec<u8>, String> {
        let effort = Effort::on(body.len());
        let making = self.0.making(body, exchange, services).await?;
        let made = services.work(effort, &(), move |()| making()).await;
        made.map_err(|unfinished| unfinished.to_string())?
    }
}
