//! Runs `transform-headers` on the records of a Kafka API.

use tidegate_policy::{Compiled, ConfigError, Phase, Placement, PolicyKind as _, StepReport};

use super::config::{KafkaTransformHeadersConfig, RecordHeaderConfig};
use super::policy::{KafkaTransformHeaders, check_record_headers, compile_record_headers};
use crate::support::header::HeaderConfig;
use crate::transformation::transform_headers::{
    OnRecords, TransformHeaders, TransformHeadersConfig,
};

impl OnRecords for KafkaTransformHeaders {
    fn compile_for_records(
        config: &TransformHeadersConfig,
        phase: Phase,
    ) -> Result<Compiled, ConfigError> {
        let (config, appended) = for_records(config);
        compile_record_headers(TransformHeaders::<Self>::NAME, &config, &appended, phase)
    }

    fn check_for_records(
        config: &TransformHeadersConfig,
        placement: &Placement<'_>,
        report: &mut StepReport,
    ) {
        let (config, appended) = for_records(config);
        check_record_headers(&config, &appended, placement, report);
    }
}

/// Returns the step's configuration for records, and the headers that it appends. As in other APIs, blank entries are left out.
fn for_records(
    config: &TransformHeadersConfig,
) -> (KafkaTransformHeadersConfig, Vec<RecordHeaderConfig>) {
    let converted = KafkaTransformHeadersConfig {
        add_headers: headers(&config.add_headers),
        whitelist_headers: names(&config.whitelist_headers),
        remove_headers: names(&config.remove_headers),
    };
    (converted, headers(&config.append_headers))
}

fn headers(list: &[HeaderConfig]) -> Vec<RecordHeaderConfig> {
    list.iter()
        .filter(|header| !header.name.trim().is_empty())
        .filter_map(|header| {
            Some(RecordHeaderConfig {
                name: header.name.clone(),
                value: header.value.clone()?,
            })
        })
        .collect()
}

fn names(list: &[String]) -> Vec<String> {
    list.iter()
        .filter(|name| !name.trim().is_empty())
        .cloned()
        .collect()
}
