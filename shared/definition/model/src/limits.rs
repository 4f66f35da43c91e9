//! Size limits of a definition: far above real definitions, but low enough that none can exhaust
//! the program that parses it.

/// Names, in characters.
pub(crate) const NAME: usize = 512;
/// Short texts: versions, IDs, hosts, headers, methods.
pub(crate) const SHORT_TEXT: usize = 1024;
/// URLs, paths, patterns.
pub(crate) const URL: usize = 8 * 1024;
/// Descriptions, expressions, template bodies.
pub(crate) const LONG_TEXT: usize = 256 * 1024;
/// Sharding tags of an API or a plan.
pub(crate) const TAGS: usize = 64;
/// Properties of an API.
pub(crate) const PROPERTIES: usize = 10_000;
/// Resources of an API.
pub(crate) const RESOURCES: usize = 200;
/// Listeners of an API; there is at most one of each type.
pub(crate) const LISTENERS: usize = 8;
/// Paths or hosts of a listener.
pub(crate) const PATHS: usize = 1000;
/// Entrypoints of a listener.
pub(crate) const ENTRYPOINTS: usize = 16;
/// Path mappings, origins, headers and methods of a listener.
pub(crate) const LISTENER_ITEMS: usize = 500;
/// Endpoint groups of an API.
pub(crate) const ENDPOINT_GROUPS: usize = 200;
/// Endpoints of a group.
pub const ENDPOINTS: usize = 1000;
/// Headers an endpoint sets.
pub(crate) const ENDPOINT_HEADERS: usize = 200;
/// Plans of an API.
pub const PLANS: usize = 200;
/// Flows of an API or a plan.
pub const FLOWS: usize = 2000;
/// Selectors of a flow; there is at most one of each type.
pub(crate) const SELECTORS: usize = 8;
/// Methods, operations or entrypoints of a selector.
pub(crate) const SELECTOR_ITEMS: usize = 64;
/// Steps of one phase of a flow.
pub(crate) const STEPS: usize = 200;
/// Error keys with a response template.
pub(crate) const TEMPLATE_KEYS: usize = 200;
/// Media types of an error key, headers of a template.
pub(crate) const TEMPLATE_ITEMS: usize = 100;

/// Maximum size of a page's content in bytes, together with its translations.
pub const PAGE_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Maximum size of a file that has only pages. Their content grows by indentation or escaping.
pub const PAGE_SOURCE_BYTES_MAX: usize = 3 * PAGE_BYTES_MAX;
/// Characters in the name of an application.
pub const APPLICATION_NAME: usize = 128;
/// Characters in the display name of a user.
pub const DISPLAY_NAME: usize = 128;
/// Characters in an e-mail address, as in RFC 5321.
pub const EMAIL: usize = 254;
/// Characters in the description of an application.
pub const APPLICATION_DESCRIPTION: usize = 4096;
/// Characters in an OAuth client ID.
pub const CLIENT_ID: usize = 256;
/// Bytes of an application's certificate, as PEM.
pub const CLIENT_CERTIFICATE_BYTES: usize = 64 * 1024;
/// API keys of a subscription, including invalid ones.
pub const SUBSCRIPTION_KEYS: usize = 64;
/// Metadata entries of a subscription.
pub const SUBSCRIPTION_METADATA: usize = 25;
/// Characters of a key or value in the metadata of a subscription.
pub const SUBSCRIPTION_METADATA_TEXT: usize = 1024;
