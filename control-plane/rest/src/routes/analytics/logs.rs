//! The logs of an API or environment.

use http::Method;
use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_model::{ErrorCode, ErrorKind};
use tidegate_proto::{
    admin::v1::{SearchLogsRequest, SearchLogsResponse},
    analytics::v1::{Filter, LogFilter, LogType, StatusRange},
};
use tidegate_wire::problem::Problem;

use super::{
    log_entries::{ApiLog, ApiLogDetail},
    messages::{ApiMessageLog, MessagePage},
    query::{LogPage, Period, scan, search, search_page},
};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart, invalid_field},
    operation::Operation,
    paging::{Page, Paging},
    response::{CsvExport, Found},
    routes::{OfApi, Operations},
};

/// The service's maximum page size with details.
const DETAILS_PAGE_SIZE: u32 = 50;
/// How many such pages a list of messages reads.
const MESSAGE_PAGES_MAX: u32 = 20;

pub(in crate::routes) fn operations() -> Operations {
    let get = |path| (Method::GET, path);
    Ok(vec![
        Operation::new(
            "getApiLogs",
            get("/apis/{apiId}/logs"),
            "Lists the requests to an API, newest first",
            |caller, input: Input<OfApi, Paged<Search>>| {
                let Paged { paging, filter } = input.query;
                list(caller, filter, vec![input.path.api_id], paging)
            },
        )?,
        Operation::new(
            "exportApiLogs",
            get("/apis/{apiId}/logs/_export"),
            "Exports the newest 10,000 matching requests to an API as CSV",
            |caller, input: Input<OfApi, Search>| {
                export(caller, input.query, vec![input.path.api_id])
            },
        )?,
        Operation::new(
            "getApiLog",
            get("/apis/{apiId}/logs/{requestId}"),
            "Returns a request to an API, with its logged headers and payloads",
            |caller, input: Input<OfApiRequest, Period>| {
                detail(
                    caller,
                    Some(input.path.api_id),
                    input.path.request_id,
                    input.query,
                )
            },
        )?,
        Operation::new(
            "getApiMessageLogs",
            get("/apis/{apiId}/logs/{requestId}/messages"),
            "Lists the messages in the newest 1,000 message records of a request, newest first",
            messages,
        )?,
        Operation::new(
            "getEnvironmentLogs",
            get("/logs"),
            "Lists the requests in an environment, newest first",
            |caller, input: Input<Nothing, Paged<EnvironmentSearch>>| {
                let Paged { paging, filter } = input.query;
                list(caller, filter.search, filter.api_ids, paging)
            },
        )?,
        Operation::new(
            "exportEnvironmentLogs",
            get("/logs/_export"),
            "Exports the newest 10,000 matching requests in an environment as CSV",
            |caller, input: Input<Nothing, EnvironmentSearch>| {
                export(caller, input.query.search, input.query.api_ids)
            },
        )?,
        Operation::new(
            "getEnvironmentLog",
            get("/logs/{requestId}"),
            "Returns a request to any API or to none, with its logged headers and payloads",
            |caller, input: Input<OfRequest, Period>| {
                detail(caller, None, input.path.request_id, input.query)
            },
        )?,
    ])
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfRequest {
    request_id: String,
}

impl RequestPart for OfRequest {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfApiRequest {
    /// ID or name of the API.
    api_id: String,
    request_id: String,
}

impl RequestPart for OfApiRequest {}

#[derive(Debug, Deserialize, JsonSchema)]
struct Paged<T> {
    #[serde(flatten)]
    paging: Paging,
    #[serde(flatten)]
    filter: T,
}

impl<T: RequestPart> RequestPart for Paged<T> {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Search {
    #[serde(flatten)]
    period: Period,
    /// IDs or names of applications.
    #[serde(default)]
    application_ids: Vec<String>,
    #[serde(default)]
    plan_ids: Vec<String>,
    #[serde(default)]
    methods: Vec<String>,
    /// Such as `404` or `5xx`.
    #[serde(default)]
    statuses: Vec<String>,
    /// Such as `http-proxy` or `sse`.
    #[serde(default)]
    entrypoint_ids: Vec<String>,
    /// Names of edges.
    #[serde(default)]
    gateways: Vec<String>,
    #[serde(default)]
    error_keys: Vec<String>,
    #[serde(default)]
    request_ids: Vec<String>,
    #[serde(default)]
    transaction_ids: Vec<String>,
    /// Only paths that start with this text.
    #[serde(default)]
    uri: String,
    /// Only the exchanges that have failed, whatever their status.
    #[serde(default)]
    failed: bool,
}

impl RequestPart for Search {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct EnvironmentSearch {
    #[serde(flatten)]
    search: Search,
    /// IDs or names of APIs.
    #[serde(default)]
    api_ids: Vec<String>,
}

impl RequestPart for EnvironmentSearch {}

impl Search {
    fn request(self, apis: Vec<String>) -> Result<SearchLogsRequest, Problem> {
        let statuses = self.statuses.iter().map(|text| status_range(text));
        let filter = Filter {
            apis,
            applications: self.application_ids,
            plans: self.plan_ids,
            statuses: statuses.collect::<Result<_, _>>()?,
            entrypoints: self.entrypoint_ids,
            edges: self.gateways,
            error_keys: self.error_keys,
            ..Filter::default()
        };
        let log_filter = LogFilter {
            methods: self.methods.iter().map(|one| one.to_uppercase()).collect(),
            path_prefix: self.uri,
            request_ids: self.request_ids,
            transaction_ids: self.transaction_ids,
            only_failed: self.failed,
            ..LogFilter::default()
        };
        Ok(SearchLogsRequest {
            filter: Some(filter),
            ..self.period.search(None, log_filter)
        })
    }
}

fn status_range(text: &str) -> Result<StatusRange, Problem> {
    let min = text.to_ascii_lowercase().replace("xx", "00").parse::<u32>();
    let min = min.ok().filter(|min| (100..1000).contains(min));
    let expected = "expected statuses such as 404, or classes such as 5xx";
    let min = min.ok_or_else(|| invalid_field("statuses", expected))?;
    let max = if text.ends_with(['x', 'X']) {
        min + 99
    } else {
        min
    };
    Ok(StatusRange { min, max })
}

async fn list(
    caller: Caller,
    search: Search,
    apis: Vec<String>,
    paging: Paging,
) -> Result<Found<LogPage<ApiLog>>, Problem> {
    let found = search_page(&caller, search.request(apis)?, paging).await?;
    let logs = found.records.into_iter();
    let logs = logs.map(|record| ApiLog::new(record, &found.names));
    Ok(Found(LogPage {
        page: Page::new(&caller, paging, logs.collect(), found.total_size),
        missing_nodes: found.missing_nodes,
    }))
}

async fn export(caller: Caller, search: Search, apis: Vec<String>) -> Result<CsvExport, Problem> {
    let request = SearchLogsRequest {
        environment: caller.environment.clone(),
        ..search.request(apis)?
    };
    let export = caller.analytics().export_logs(request).await?.into_inner();
    Ok(CsvExport {
        file_name: "logs.csv",
        content: export.csv,
        is_truncated: export.truncated,
        missing_nodes: export.missing_nodes,
    })
}

async fn detail(
    caller: Caller,
    api: Option<String>,
    request_id: String,
    period: Period,
) -> Result<Found<ApiLogDetail>, Problem> {
    let filter = LogFilter {
        request_ids: vec![request_id.clone()],
        ..LogFilter::default()
    };
    let request = SearchLogsRequest {
        page_size: 1,
        with_details: true,
        ..period.search(api, filter)
    };
    let mut found = search(&caller, request).await?;
    let record = found.records.pop();
    let record = record.ok_or_else(|| not_found(&request_id, &found))?;
    let detail = ApiLogDetail::new(record, &found.names, found.missing_nodes);
    Ok(Found(detail))
}

/// While a node is missing, it is not known whether the record exists.
fn not_found(request_id: &str, found: &SearchLogsResponse) -> Problem {
    let (removed, missing_nodes): (Vec<u64>, Vec<u64>) = found
        .missing_nodes
        .iter()
        .partition(|node| found.removed_nodes.contains(node));
    let mut message = format!("no record of the request {request_id:?} was found");
    if !removed.is_empty() {
        message += &format!(" (the records of the removed nodes {removed:?} are gone)");
    }
    if missing_nodes.is_empty() {
        return Problem::new(ErrorKind::NotFound, ErrorCode::NotFound, message);
    }
    let message = format!("{message}, but these nodes did not respond: {missing_nodes:?}");
    Problem::new(ErrorKind::Unavailable, ErrorCode::NodesMissing, message)
}

async fn messages(
    caller: Caller,
    input: Input<OfApiRequest, Paged<Period>>,
) -> Result<Found<LogPage<ApiMessageLog>>, Problem> {
    let paging = input.query.paging;
    let filter = LogFilter {
        types: vec![LogType::Message.into()],
        request_ids: vec![input.path.request_id],
        ..LogFilter::default()
    };
    let request = SearchLogsRequest {
        page_size: DETAILS_PAGE_SIZE,
        with_details: true,
        ..input.query.filter.search(Some(input.path.api_id), filter)
    };
    let mut page = MessagePage::new(paging);
    let missing_nodes = scan(&caller, request, MESSAGE_PAGES_MAX, |one| page.add(one)).await?;
    let (messages, total) = page.finish();
    Ok(Found(LogPage {
        page: Page::new(&caller, paging, messages, total),
        missing_nodes,
    }))
}

#[cfg(test)]
mod tests {
    use url::form_urlencoded;

    use super::*;
    use crate::input::PartValidator;

    fn request(query: &str) -> Result<SearchLogsRequest, Problem> {
        let pairs = form_urlencoded::parse(query.as_bytes()).into_owned();
        let validator = PartValidator::of::<Paged<EnvironmentSearch>>().unwrap();
        let Paged::<EnvironmentSearch> { filter, .. } = validator.parameters(pairs)?;
        filter.search.request(filter.api_ids)
    }

    #[test]
    fn parameters_become_filters() {
        let request = request("from=5&apiIds=a,b&statuses=404,5xx&methods=get&uri=/x").unwrap();
        let (filter, log_filter) = (request.filter.unwrap(), request.log_filter.unwrap());
        assert_eq!((request.from_ms, request.to_ms), (5, 0));
        assert_eq!(filter.apis, ["a", "b"]);
        let ranges = [(404, 404), (500, 599)].map(|(min, max)| StatusRange { min, max });
        assert_eq!(filter.statuses, ranges);
        assert_eq!(log_filter.methods, ["GET"]);
        assert_eq!(log_filter.path_prefix, "/x");
    }

    #[test]
    fn invalid_parameters_are_named() {
        for (query, name) in [("statuses=ok", "statuses"), ("to=-1", "to")] {
            assert_eq!(request(query).unwrap_err().details[0].location, name);
        }
    }

    #[test]
    fn a_record_is_not_reported_absent_while_a_node_is_missing() {
        for (missing_nodes, removed_nodes, status) in [
            (vec![], vec![], 404),
            (vec![2], vec![], 503),
            (vec![2], vec![2], 404),
        ] {
            let found = SearchLogsResponse {
                missing_nodes,
                removed_nodes,
                ..SearchLogsResponse::default()
            };
            assert_eq!(not_found("r", &found).http_status, status);
        }
    }
}
