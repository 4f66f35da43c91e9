//! The edge's half: tokens in hand, and what to tell the owners.
//!
//! [`Tokens::take`] decides most requests. It takes no lock and allocates nothing. If it cannot say, the request goes
//! to [`Tokens::ask`], perhaps waits, and asks again:
//!
//! ```text
//!  take ── Yes / No
//!    └─ Ask ─► ask(First) ── Yes / No / Alone
//!                  └─ Wait ─► (a grant, or until_ms) ─► ask(Again) ── …
//!                                       └ (enough waited, no connection) ─► ask(Last / Lost)
//! ```
//!
//! Whoever drives this sends what [`Tokens::reports`] returns to the owners, at once after a `Wait` and otherwise when
//! [`Tokens::due_ms`] says so, and hands their answers to [`Tokens::granted`].

mod account;
mod acquire;
mod agenda;
mod debt;
mod demand;
mod hand;
mod limits;
mod lot;
mod table;
mod tokens;
mod waiting;

pub use acquire::{Answer, Standing, Take, Terms, Turn};
pub use limits::{ALONE_PAUSE_MS, Bounds, DEBT_WINDOWS_MAX, WAIT_MS_MAX};
pub use tokens::{Moved, Tokens};
