//! The client of the kinds that `ResourceService` serves and `Apply` writes.

use serde_json::{Value, json};
use tidegate_model::document::PlainKind;
use tidegate_proto::admin::v1::{
    ApplyMode, ApplyRequest, DeleteResourceRequest, GetResourceRequest, ListResourcesRequest,
    Resource, TextDocument, resource_service_client::ResourceServiceClient,
};

use super::{
    apis::MESSAGE_BYTES_MAX,
    apply, export,
    idempotency::idempotency_key,
    kinds::KindClient,
    pages::{PAGE_SIZE, all_pages},
};
use crate::{
    args::{DeleteArgs, Global},
    connection::{self, Cluster},
    failure::Failure,
    output, render,
};

#[derive(Debug)]
pub(super) struct PlainClient {
    pub kind: &'static PlainKind,
    /// Adds the fields that the kind's columns show to a rendered resource.
    pub summarise: fn(&mut Value, &Resource, &Value),
}

#[tonic::async_trait(?Send)]
impl KindClient for PlainClient {
    async fn list(&self, global: &Global) -> Result<Vec<Value>, Failure> {
        let mut client = client(global).await?;
        let resources = all_pages(async |page_token| {
            let request = ListResourcesRequest {
                environment: global.environment.clone(),
                kind: self.kind.name().to_owned(),
                page_size: PAGE_SIZE,
                page_token,
            };
            let page = client.list_resources(request).await?.into_inner();
            Ok((page.resources, page.next_page_token))
        })
        .await?;
        resources.iter().map(|one| self.render(one)).collect()
    }

    async fn get(&self, global: &Global, resource: String) -> Result<Value, Failure> {
        let request = self.get_request(global, resource);
        self.render(client(global).await?.get_resource(request).await?.get_ref())
    }

    async fn delete(&self, global: &Global, args: DeleteArgs) -> Result<(), Failure> {
        self.remove(global, args.name).await
    }
}

impl PlainClient {
    /// Creates a resource from its canonical document. Fails if it exists.
    pub(super) async fn create(&self, global: &Global, document: &Value) -> Result<(), Failure> {
        let mut request = self.request(global, document, None)?;
        request.set_mode(ApplyMode::Create);
        self.store(global, request).await
    }

    /// Returns the file that creates or replaces a resource, given as its canonical document.
    pub(super) fn source(&self, name: &str, document: &Value) -> Result<TextDocument, Failure> {
        Ok(TextDocument {
            name: name.to_owned(),
            text: export::manifest(self.kind, document, None)?,
        })
    }

    /// Sets the fields of a resource's `spec` that have a value. The etag protects concurrent changes.
    pub(super) async fn set(
        &self,
        global: &Global,
        name: String,
        fields: &[(&str, Value)],
    ) -> Result<(), Failure> {
        self.store_fields(global, self.get(global, name).await?, fields)
            .await
    }

    /// Returns a stored resource, or else a new one that has only its name.
    pub(super) async fn get_or_new(&self, global: &Global, name: String) -> Result<Value, Failure> {
        match client(global)
            .await?
            .get_resource(self.get_request(global, name.clone()))
            .await
        {
            Err(status) if status.code() == tonic::Code::NotFound => {
                Ok(json!({"document": {"name": name}}))
            }
            found => self.render(found?.get_ref()),
        }
    }

    fn get_request(&self, global: &Global, resource: String) -> GetResourceRequest {
        GetResourceRequest {
            environment: global.environment.clone(),
            kind: self.kind.name().to_owned(),
            resource,
        }
    }

    /// Like [`Self::set`], for a resource that was read.
    pub(super) async fn store_fields(
        &self,
        global: &Global,
        mut resource: Value,
        fields: &[(&str, Value)],
    ) -> Result<(), Failure> {
        for (field, value) in fields.iter().filter(|(_, value)| !value.is_null()) {
            resource["document"][field] = value.clone();
        }
        let etag = resource["etag"].as_str().map(str::to_owned);
        self.store(global, self.request(global, &resource["document"], etag)?)
            .await
    }

    /// Asks for confirmation, deletes a resource and prints the outcome.
    pub(super) async fn remove(&self, global: &Global, name: String) -> Result<(), Failure> {
        output::confirm(global, &format!("delete {} {name:?}", self.kind.name()))?;
        let request = DeleteResourceRequest {
            environment: global.environment.clone(),
            kind: self.kind.name().to_owned(),
            resource: name.clone(),
            idempotency_key: idempotency_key(),
        };
        client(global).await?.delete_resource(request).await?;
        output::done(global.output, self.kind.name(), &name, "deleted")
    }

    fn request(
        &self,
        global: &Global,
        document: &Value,
        etag: Option<String>,
    ) -> Result<ApplyRequest, Failure> {
        let text = export::manifest(self.kind, document, etag)?;
        Ok(ApplyRequest {
            environment: global.environment.clone(),
            text_documents: vec![TextDocument {
                name: self.kind.name().to_owned(),
                text,
            }],
            idempotency_key: idempotency_key(),
            ..ApplyRequest::default()
        })
    }

    async fn store(&self, global: &Global, request: ApplyRequest) -> Result<(), Failure> {
        let result = apply::send(global, request)
            .await?
            .results
            .pop()
            .unwrap_or_default();
        for notice in &result.notices {
            output::note(&render::notices::text("warning: ", notice));
        }
        let outcome = output::cell(&render::apply_result(&result)["outcome"]);
        output::done(global.output, self.kind.name(), &result.name, &outcome)
    }

    fn render(&self, resource: &Resource) -> Result<Value, Failure> {
        let document = serde_json::from_str(&resource.document).map(Value::Object);
        let document = document.map_err(|error| {
            Failure::failed(format!(
                "the control plane sent an invalid document: {error}"
            ))
        })?;
        let mut value = json!({
            "id": resource.id,
            "name": resource.name,
            "description": document["description"],
        });
        (self.summarise)(&mut value, resource, &document);
        value["etag"] = json!(render::text(&resource.etag));
        value["document"] = document;
        Ok(value)
    }
}

async fn client(global: &Global) -> Result<ResourceServiceClient<Cluster>, Failure> {
    let client = ResourceServiceClient::new(connection::connect(global).await?);
    Ok(client.max_decoding_message_size(MESSAGE_BYTES_MAX))
}
