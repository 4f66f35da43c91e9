//! Anti-rollback state: the oldest position of each view that an edge may still run.

use tidegate_view::KeysetPosition;

use super::Position;

/// Maximum views tracked. An edge rarely changes its tags.
const VIEWS_MAX: usize = 16;

/// The highest position ever active, per view. Positions only increase.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MinRevisions {
    /// Oldest first.
    views: Vec<(String, Position)>,
    /// The newest keyset that was trusted.
    keyset: KeysetPosition,
}

impl MinRevisions {
    /// Restores the state from storage, oldest view first.
    #[must_use]
    pub fn restore(views: Vec<(String, Position)>, keyset: KeysetPosition) -> Self {
        let mut min_revisions = Self {
            views: Vec::new(),
            keyset,
        };
        for (view_id, position) in views {
            min_revisions.raise(&view_id, position);
        }
        min_revisions
    }

    /// Returns the minimum position of `view_id`, if it was ever active.
    #[must_use]
    pub fn get(&self, view_id: &str) -> Option<Position> {
        self.views
            .iter()
            .find(|(id, _)| id == view_id)
            .map(|(_, position)| *position)
    }

    /// Returns `true` if `position` is not older than the last active one of `view_id`.
    #[must_use]
    pub fn admits(&self, view_id: &str, position: &Position) -> bool {
        self.get(view_id)
            .is_none_or(|minimum| minimum == *position || minimum.is_before(position))
    }

    /// Raises the minimum position of `view_id`. A lower position changes nothing.
    pub fn raise(&mut self, view_id: &str, position: Position) {
        let minimum = match self.get(view_id) {
            Some(minimum) if position.is_before(&minimum) => minimum,
            _ => position,
        };
        self.views.retain(|(id, _)| id != view_id);
        self.views.push((view_id.to_owned(), minimum));
        if self.views.len() > VIEWS_MAX {
            self.views.remove(0);
        }
    }

    /// Raises the minimum keyset position.
    pub fn raise_keyset(&mut self, position: KeysetPosition) {
        self.keyset = self.keyset.max(position);
    }

    /// Returns the position of the newest keyset ever trusted.
    #[must_use]
    pub fn keyset(&self) -> KeysetPosition {
        self.keyset
    }

    /// All views, least recently active first.
    pub fn views(&self) -> impl Iterator<Item = (&str, &Position)> {
        self.views
            .iter()
            .map(|(id, position)| (id.as_str(), position))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(epoch: u64, revision: u64) -> Position {
        Position {
            epoch,
            revision,
            root: [7; 32],
        }
    }

    #[test]
    fn min_revision_never_decreases() {
        let mut min_revisions = MinRevisions::default();
        min_revisions.raise("v", at(1, 5));
        min_revisions.raise("v", at(1, 4));
        assert_eq!(min_revisions.get("v"), Some(at(1, 5)));
        assert!(!min_revisions.admits("v", &at(1, 4)));
        assert!(min_revisions.admits("v", &at(1, 5)));
        assert!(
            min_revisions.admits("v", &at(2, 1)),
            "a higher epoch wins over a lower revision"
        );
        assert!(min_revisions.admits("other", &at(1, 1)));
    }

    #[test]
    fn the_same_position_with_another_root_is_not_admitted() {
        let mut min_revisions = MinRevisions::default();
        min_revisions.raise("v", at(1, 5));
        assert!(!min_revisions.admits(
            "v",
            &Position {
                root: [8; 32],
                ..at(1, 5)
            }
        ));
    }

    #[test]
    fn the_least_recent_views_are_forgotten() {
        let mut min_revisions = MinRevisions::default();
        for index in 0..20 {
            min_revisions.raise(&format!("v{index}"), at(1, 1));
        }
        assert_eq!(min_revisions.views().count(), VIEWS_MAX);
        assert!(min_revisions.get("v0").is_none());
    }
}
