//! Priority levels. Each has its own capacity, so a withdrawal never waits for ordinary work to end.

/// The priority level of a call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Priority {
    #[default]
    Ordinary,
    /// The call withdraws access.
    Withdrawal,
}

/// The request extension on the calls of a REST action, such as `_revoke`. Its lookups get the priority of a withdrawal,
/// because one may follow. No remote client can set an extension.
#[derive(Clone, Copy, Debug)]
pub struct ActionLookup;

/// One value for each priority level.
#[derive(Debug)]
pub struct ByPriority<T> {
    pub ordinary: T,
    pub withdrawal: T,
}

impl<T> ByPriority<T> {
    pub fn get(&self, priority: Priority) -> &T {
        match priority {
            Priority::Ordinary => &self.ordinary,
            Priority::Withdrawal => &self.withdrawal,
        }
    }
}
