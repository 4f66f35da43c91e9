//! Shows a bar on a terminal. Elsewhere, a phase that takes long prints a line now and then.

use std::{
    cell::RefCell,
    time::{Duration, Instant},
};

use tidegate_migrate::progress::{Phase, Progress};
use tidegate_migration_item::ItemKind;

use super::report::plural;
use crate::output;

const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// The bar is erased when this is dropped.
#[derive(Default)]
pub(super) struct ProgressDisplay(RefCell<Option<Current>>);

struct Current {
    bar: tidegate_input::Progress,
    action: String,
    done: usize,
    total: usize,
    printed: Instant,
}

impl Progress for ProgressDisplay {
    fn start(&self, phase: Phase, kind: ItemKind, total: usize) {
        let verb = match phase {
            Phase::List => "listing",
            Phase::Read => "reading",
            Phase::Restrict => "checking the access of",
            Phase::Put => "storing",
            Phase::Remove => "removing",
        };
        let action = format!("{verb} {}", plural(kind));
        // This also erases the earlier bar, before the next is drawn.
        let printed = self
            .0
            .take()
            .map_or_else(Instant::now, |earlier| earlier.printed);
        let bar = tidegate_input::Progress::steps(&action, total, "");
        *self.0.borrow_mut() = Some(Current {
            bar,
            action,
            done: 0,
            total,
            printed,
        });
    }

    fn advance(&self) {
        if let Some(current) = self.0.borrow_mut().as_mut() {
            current.done += 1;
            current.bar.set(current.done, String::new());
            if current.printed.elapsed() >= LINE_INTERVAL && !output::is_stderr_terminal() {
                current.printed = Instant::now();
                output::note(&format!(
                    "{}: {} of {}",
                    current.action, current.done, current.total
                ));
            }
        }
    }
}
