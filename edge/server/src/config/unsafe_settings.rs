//! The settings that `doctor` advises against.

use tidegate_net::AddressRule;
use tidegate_proto::sync::v1::UnsafeSetting;

use super::settings::Config;

impl Config {
    /// Returns those that this edge has, for its node.
    pub(crate) fn unsafe_settings(&self) -> Vec<UnsafeSetting> {
        let all = [
            self.forwarding
                .trusts_all()
                .then_some(UnsafeSetting::AnyProxy),
            self.forwarding
                .fields
                .is_empty()
                .then_some(UnsafeSetting::NoForwardedHeaders),
            (self.outbound.addresses == AddressRule::Any).then_some(UnsafeSetting::LinkLocal),
        ];
        all.into_iter().flatten().collect()
    }
}
