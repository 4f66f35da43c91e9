//! Records of some requests instead of all.

use rand::RngCore;

/// A share of the requests, chosen at random: a client cannot tell or decide whether its request is among them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Share(u32);

impl Share {
    /// Every request.
    pub const ALL: Self = Self(u32::MAX);

    /// A share from 0 to 1; `None` for any other number.
    #[must_use]
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a share of the largest number is a number up to it"
    )]
    pub fn new(share: f64) -> Option<Self> {
        let is_share = (0.0..=1.0).contains(&share);
        is_share.then(|| Self((share * f64::from(u32::MAX)).round() as u32))
    }

    /// Decides at random whether one request is logged.
    pub fn takes(self, random: &mut impl RngCore) -> bool {
        self == Self::ALL || random.next_u32() < self.0
    }
}

#[cfg(test)]
mod tests {
    use rand::{SeedableRng as _, rngs::SmallRng};

    use super::*;

    #[test]
    fn a_share_of_the_requests_is_taken() {
        let mut random = SmallRng::seed_from_u64(1);
        for (share, least, most) in [(0.0, 0, 0), (0.1, 800, 1_200), (1.0, 10_000, 10_000)] {
            let share = Share::new(share).unwrap();
            let taken = (0..10_000).filter(|_| share.takes(&mut random)).count();
            assert!((least..=most).contains(&taken), "{share:?}: {taken}");
        }
    }

    #[test]
    fn other_numbers_are_no_shares() {
        for share in [-0.1, 1.1, f64::NAN, f64::INFINITY] {
            assert_eq!(Share::new(share), None, "{share}");
        }
    }
}
