//! Documents of subscriptions, which may be to APIs of the same request.

use tidegate_model::{Violation, document::SourceDocument};
use tidegate_state::StateReader;

use super::{
    batch::{Batch, Deploys},
    rehearsal,
};
use crate::{Fault, subscriptions};

impl Batch<'_> {
    /// Decides about subscriptions, on the state as all else in the request leaves it. `stored` is the state before.
    pub(super) fn add_subscriptions(&mut self, stored: &dyn StateReader) -> Result<(), Fault> {
        let parsed = self.parsed;
        let documents = parsed.documents.iter().enumerate();
        let mut wanted = documents
            .filter_map(|(index, (source, document))| match document {
                SourceDocument::Subscription(one) => Some((index, source.as_str(), one)),
                _ => None,
            })
            .peekable();
        // With violations there is no such state.
        if wanted.peek().is_none() || !self.violations.is_empty() {
            return Ok(());
        }
        let mut after = rehearsal::after(stored, &self.decision)?;
        for (index, source, document) in wanted {
            let seed = format!("{}/{index}", parsed.seed);
            match subscriptions::declare(&after, &parsed.environment, document, seed) {
                Ok((result, decision)) => {
                    rehearsal::join(&mut after, &mut self.decision, decision)?;
                    self.push(index, source, result, Deploys::No);
                }
                Err(Fault::NotFound { kind, name, .. }) => {
                    let path = format!("spec.{}", kind.to_lowercase());
                    let expected = match kind {
                        "plan" => "the key, id or name of a plan of that API",
                        _ => "a manifest in the same files, or the id or name of what is stored",
                    };
                    let violation = Violation::new(path, name, expected);
                    self.violations.push(violation.in_source(source));
                }
                Err(fault) => {
                    return Err(fault.at(&format!("{source}: Subscription {:?}", document.name)));
                }
            }
        }
        Ok(())
    }
}
