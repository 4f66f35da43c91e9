//! Questions sent to the edge of one stream, until they are answered.

use std::collections::BTreeMap;

use tidegate_proto::sync::v1::{Answer, Ask};
use tokio::sync::oneshot;

use crate::edges::Asked;

/// Questions that one edge has at a time.
const OPEN_MAX: usize = 8;

/// Questions without an answer. Dropping them tells whoever waits that there will be none.
#[derive(Debug, Default)]
pub(super) struct Questions {
    last: u64,
    open: BTreeMap<u64, oneshot::Sender<Answer>>,
}

impl Questions {
    /// The message for a question; `None` if the edge has enough of them.
    pub(super) fn ask(&mut self, asked: Asked) -> Option<Ask> {
        // Whoever waited too long has left.
        self.open.retain(|_, answer| !answer.is_closed());
        if self.open.len() >= OPEN_MAX {
            let busy = tidegate_proto::sync::v1::answer::Kind::Busy(true);
            // Nobody is there any more if this fails.
            let _ = asked.answer.send(Answer {
                id: 0,
                kind: Some(busy),
            });
            return None;
        }
        self.last += 1;
        self.open.insert(self.last, asked.answer);
        Some(Ask {
            id: self.last,
            kind: Some(*asked.question),
        })
    }

    /// Hands an answer to whoever asked; one that nobody waits for is dropped.
    pub(super) fn answered(&mut self, answer: Answer) {
        if let Some(asker) = self.open.remove(&answer.id) {
            let _ = asker.send(answer);
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_proto::sync::v1::{EndpointsAsk, answer, ask};

    use super::*;

    fn asked() -> (Asked, oneshot::Receiver<Answer>) {
        let (answer, answered) = oneshot::channel();
        let question = Box::new(ask::Kind::Endpoints(EndpointsAsk {}));
        (Asked { question, answer }, answered)
    }

    #[test]
    fn answers_find_their_question_in_any_order() {
        let mut questions = Questions::default();
        let ((first, mut first_answer), (second, mut second_answer)) = (asked(), asked());
        let first = questions.ask(first).unwrap().id;
        let second = questions.ask(second).unwrap().id;
        for id in [second, first, 99] {
            questions.answered(Answer { id, kind: None });
        }
        assert_eq!(first_answer.try_recv().unwrap().id, first);
        assert_eq!(second_answer.try_recv().unwrap().id, second);
    }

    #[test]
    fn an_edge_has_few_questions_at_a_time() {
        let mut questions = Questions::default();
        let mut waiting: Vec<_> = (0..OPEN_MAX)
            .map(|_| {
                let (asked, answer) = asked();
                assert!(questions.ask(asked).is_some());
                answer
            })
            .collect();
        let (refused, mut answer) = asked();
        assert!(questions.ask(refused).is_none());
        let answer = answer.try_recv().unwrap();
        assert_eq!(answer.kind, Some(answer::Kind::Busy(true)));
        waiting.pop();
        assert!(questions.ask(asked().0).is_some(), "one has left");
    }
}
