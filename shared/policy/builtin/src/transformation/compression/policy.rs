//! Compiles and runs the `compression` policy.

use std::sync::Arc;

use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, Coding, CompileContext, Compiled, Compression,
    ConfigError, Declaration, Exchange, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
    Requirements,
};

use super::config::{CompressionConfig, Encoding};

const MEDIA_TYPES: [&str; 9] = [
    "text/*",
    "application/json",
    "application/x-ndjson",
    "application/xml",
    "application/yaml",
    "application/javascript",
    "application/wasm",
    "*+json",
    "*+xml",
];

/// The `compression` policy.
#[derive(Debug)]
pub struct CompressionPolicy;

impl PolicyKind for CompressionPolicy {
    const NAME: &'static str = "compression";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Response],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = CompressionConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        // Higher levels would hold up the worker, or take many megabytes for each response.
        let gzip = (
            Coding::Gzip,
            level("gzipLevel", config.gzip_level.unwrap_or(4), 9)?,
        );
        let brotli = (
            Coding::Brotli,
            level("brotliLevel", config.brotli_level.unwrap_or(3), 6)?,
        );
        let zstd = (
            Coding::Zstd,
            level("zstdLevel", config.zstd_level.unwrap_or(1), 4)?,
        );
        let with_level = |encoding: &Encoding| match encoding {
            Encoding::Zstd => zstd,
            Encoding::Br => brotli,
            Encoding::Gzip => gzip,
        };
        let codings = match config.encodings.as_deref() {
            None | Some([]) => vec![zstd, brotli, gzip],
            Some(listed) => listed.iter().map(with_level).collect(),
        };
        let media_types = match config.content_types.as_deref() {
            None | Some([]) => MEDIA_TYPES.map(str::to_owned).into(),
            Some(listed) => listed
                .iter()
                .enumerate()
                .map(media_type)
                .collect::<Result<_, _>>()?,
        };
        let settings = Compression {
            codings,
            bytes_min: config.min_length.unwrap_or(1024),
            media_types,
        };
        Ok(Compiled::inline(
            CompressionStep(Arc::new(settings)),
            Requirements::NONE,
        ))
    }
}

fn level(field: &str, level: u8, max: u8) -> Result<u8, ConfigError> {
    let invalid = || ConfigError::new(field, level.to_string(), format!("a level from 1 to {max}"));
    (1..=max)
        .contains(&level)
        .then_some(level)
        .ok_or_else(invalid)
}

fn media_type((index, text): (usize, &String)) -> Result<String, ConfigError> {
    let pattern = text.trim().to_ascii_lowercase().replace("*/*", "*");
    if pattern.matches('*').count() > 1
        || !pattern.contains(['/', '*'])
        || pattern.contains([';', ',', ' '])
    {
        let expected = "one media type without parameters, such as application/json or text/*";
        return Err(ConfigError::new(
            format!("contentTypes[{index}]"),
            format!("{text:?}"),
            expected,
        ));
    }
    Ok(pattern)
}

struct CompressionStep(Arc<Compression>);

impl InlinePolicy for CompressionStep {
    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        exchange.response.compression = Some(Arc::clone(&self.0));
        Outcome::Continue
    }
}
