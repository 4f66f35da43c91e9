//! One line on standard error that is redrawn in place.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

const TICK_INTERVAL: Duration = Duration::from_millis(200);

/// A progress display without colours, which is erased when dropped.
///
/// It is drawn only if standard error is a terminal, and `TERM` is set and is not `dumb`.
#[derive(Debug)]
pub struct Progress(ProgressBar);

impl Progress {
    /// Starts a bar of `total` steps, which `unit` names in the plural.
    #[must_use]
    pub fn steps(action: &str, total: usize, unit: &str) -> Self {
        let template = format!("{action} [{{bar:20}}] {{pos}}/{{len}} {unit} {{wide_msg}}");
        Self::start(ProgressBar::new(total as u64), &template)
    }

    /// Starts a count of bytes whose total is unknown.
    #[must_use]
    pub fn bytes(action: &str) -> Self {
        let template = format!("{action} {{bytes}} ({{bytes_per_sec}})");
        Self::start(ProgressBar::no_length(), &template)
    }

    fn start(bar: ProgressBar, template: &str) -> Self {
        let style = ProgressStyle::with_template(&format!("{{spinner}} {template}"));
        let style = style.unwrap_or_else(|_invalid| ProgressStyle::default_bar());
        bar.set_style(style.tick_chars("|/-\\ ").progress_chars("=> "));
        bar.tick();
        if !bar.is_hidden() {
            bar.enable_steady_tick(TICK_INTERVAL);
        }
        Self(bar)
    }

    /// Adds finished steps or bytes, and redraws: call it for each batch, not for each item.
    pub fn advance(&self, count: usize) {
        self.0.inc(count as u64);
        self.0.force_draw();
    }

    /// Sets the number of finished steps, and the text after them, which is cut to the terminal's width.
    pub fn set(&self, done: usize, text: String) {
        self.0.set_position(done as u64);
        self.0.set_message(text);
    }

    /// Erases the display while `print` writes to the terminal.
    pub fn suspend(&self, print: impl FnOnce()) {
        self.0.suspend(print);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}
