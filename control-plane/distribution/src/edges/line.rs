//! Questions of operators to edges, whichever node serves them.

use tidegate_proto::sync::v1::{Answer, answer, ask};
use tokio::{
    sync::{mpsc, oneshot},
    time::{Instant, timeout_at},
};

/// Questions that wait for one stream to take them.
const WAITING_MAX: usize = 8;

/// A question on its way to the stream of an edge.
#[derive(Debug)]
pub(crate) struct Asked {
    /// What is asked. Boxed, since every edge has a queue for it, with the room for 32 from its beginning.
    pub(crate) question: Box<ask::Kind>,
    /// Where the answer goes; dropped if there will be none.
    pub(crate) answer: oneshot::Sender<Answer>,
}

/// Takes questions to the stream of one edge.
#[derive(Debug, Clone)]
pub(super) struct Line(mpsc::Sender<Asked>);

/// Why an edge gave no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AskError {
    /// No stream of it is open.
    #[error("it is not connected")]
    NotConnected,
    /// It is older than the question.
    #[error("it runs a version that does not know the question")]
    Unsupported,
    /// Others ask it already.
    #[error("it is asked too much at a time")]
    Busy,
    /// It has not answered in time.
    #[error("it does not answer")]
    Timeout,
    /// The node that serves it does not answer.
    #[error("the control-plane node that serves it cannot be reached")]
    Node,
}

impl AskError {
    const ALL: [Self; 5] = [
        Self::NotConnected,
        Self::Unsupported,
        Self::Busy,
        Self::Timeout,
        Self::Node,
    ];

    /// Stable name between nodes.
    pub const fn code(self) -> &'static str {
        match self {
            Self::NotConnected => "NOT_CONNECTED",
            Self::Unsupported => "UNSUPPORTED",
            Self::Busy => "BUSY",
            Self::Timeout => "TIMEOUT",
            Self::Node => "NODE",
        }
    }

    /// What another node calls so; a name that is not known comes from a newer one.
    pub(super) fn of_code(code: &str) -> Self {
        let known = Self::ALL.into_iter().find(|error| error.code() == code);
        known.unwrap_or(Self::Node)
    }
}

impl Line {
    /// A line and the end that the stream holds.
    pub(super) fn new() -> (Self, mpsc::Receiver<Asked>) {
        let (questions, asked) = mpsc::channel(WAITING_MAX);
        (Self(questions), asked)
    }

    /// Asks the edge and waits for its answer.
    pub(super) async fn ask(
        &self,
        question: ask::Kind,
        deadline: Instant,
    ) -> Result<answer::Kind, AskError> {
        let (answer, answered) = oneshot::channel();
        let asked = Asked {
            question: Box::new(question),
            answer,
        };
        self.0.try_send(asked).map_err(|refused| match refused {
            mpsc::error::TrySendError::Full(_) => AskError::Busy,
            mpsc::error::TrySendError::Closed(_) => AskError::NotConnected,
        })?;
        match timeout_at(deadline, answered).await {
            Err(_elapsed) => Err(AskError::Timeout),
            Ok(Err(_left)) => Err(AskError::NotConnected),
            Ok(Ok(Answer { kind: None, .. })) => Err(AskError::Unsupported),
            Ok(Ok(Answer {
                kind: Some(answer::Kind::Busy(_)),
                ..
            })) => Err(AskError::Busy),
            Ok(Ok(Answer {
                kind: Some(kind), ..
            })) => Ok(kind),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tidegate_proto::sync::v1::EndpointsAsk;

    use super::*;

    fn question() -> ask::Kind {
        ask::Kind::Endpoints(EndpointsAsk {})
    }

    #[tokio::test]
    async fn every_way_to_get_no_answer_has_a_name() {
        let within = |millis| Instant::now() + Duration::from_millis(millis);
        let (line, mut asked) = Line::new();
        let answers = async {
            // The first is answered by an older edge, the second never, the third when the edge leaves.
            let first = asked.recv().await.unwrap();
            first.answer.send(Answer::default()).unwrap();
            let _second = asked.recv().await.unwrap();
            drop(asked.recv().await.unwrap());
        };
        let questions = async {
            let mut errors = Vec::new();
            for patience in [60_000, 10, 60_000] {
                errors.push(line.ask(question(), within(patience)).await.unwrap_err());
            }
            errors
        };
        let (errors, ()) = tokio::join!(questions, answers);
        let expected = [
            AskError::Unsupported,
            AskError::Timeout,
            AskError::NotConnected,
        ];
        assert_eq!(errors, expected);
        drop(asked);
        let gone = line.ask(question(), within(60_000)).await;
        assert_eq!(gone, Err(AskError::NotConnected));
    }

    #[test]
    fn errors_keep_their_meaning_between_nodes() {
        for error in AskError::ALL {
            assert_eq!(AskError::of_code(error.code()), error);
        }
        assert_eq!(AskError::of_code("SOMETHING_NEW"), AskError::Node);
    }
}
