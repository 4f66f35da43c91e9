/** What a ruleset without a format checks. */
export const ALL_PAGES = "OpenAPI and AsyncAPI pages";

export const FORMATS = [
  { value: "openapi", label: "OpenAPI pages" },
  { value: "asyncapi", label: "AsyncAPI pages" },
  { value: "gravitee-proxy", label: "Definitions of proxy APIs" },
  { value: "gravitee-message", label: "Definitions of message APIs" },
  { value: "gravitee-native", label: "Definitions of Kafka APIs" },
];
