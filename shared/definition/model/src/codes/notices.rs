//! The table of warning codes. `make fix` makes `docs/reference/warnings.md` from it.

use super::{declare::codes, severity::NoticeSeverity};

codes! {
    /// The kind of a [`Notice`](crate::Notice).
    #[derive(PartialOrd, Ord)]
    pub enum NoticeCode;

    "Definitions" {
        AmbiguousNumber = "ambiguous-number": "YAML reads a value such as `007`, `+49`, `0x1F` or `{price: 0,15}` as a number that is spelled differently."
            => "Put a text in quotes. Write a number in plain decimal, such as 7 or 0.15.",
        AmbiguousRegistry = "ambiguous-registry": "A Kafka step reads decoded records, but no step has chosen one of the API's schema registries."
            => "Put a `kafka-schema-validation` step for that `part` before it in the same flow, or keep only one registry. Give a masking step its own `resourceName`.",
        AudienceSearch = "audience-search": "A search in a token's `aud` can mean a whole audience or a part of one."
            => "For a part, write `aud.toString().contains('a')`. For a whole audience, write `aud.containsAll({'a'})`, or `[].concat(aud).includes('a')` in a script.",
        BatchGrowth = "batch-growth": "A step can make a batch of Kafka records larger than its topic allows."
            => "Raise the topic's `max.message.bytes`; 4194304 is enough for clients with default settings. To remove the warning, then state the largest batch as `batchBytesMax` of `kafka-produce-rules` in the same flow.",
        Converted = "converted": "A setting of a v1 or v2 definition behaves differently after its conversion, or is dropped. Or a part of a document behaves differently than in the previous release."
            => "Check the converted definition, which `tidegate export` prints, and keep that in place of the old file.",
        Default = "default": "A value is not known, and the default is used in its place."
            => "Use one of the values that `tidegate explain` lists for the field.",
        EmptyGroup = "empty-group": "An endpoint group has no endpoints, so requests that are routed to it fail."
            => "Add an endpoint, or remove the group.",
        GraviteeDifference = "gravitee-difference": "A part of a document in one of Gravitee's formats behaves differently in Tidegate."
            => "Check that the behaviour suits the API, and keep the manifest that `tidegate export` prints in place of the file.",
        InvalidPattern = "invalid-pattern": "A path pattern has an invalid regular expression, or syntax that has another meaning in an Ant pattern. Or a Kafka rule or a route uses `*` as a wildcard."
            => "Correct the pattern. Write `*` for one segment and `**` for several.",
        InvalidUnused = "invalid-unused": "A closed plan, or a disabled flow, step or resource, has an invalid setting."
            => "Correct the setting before you enable that part, or remove the part.",
        LeftOut = "left-out": "A field or document has no counterpart in Tidegate, and is not stored."
            => "Remove it from the file.",
        MisplacedStep = "misplaced-step": "A step of a shared policy group or of the organisation cannot work in its flow, or in an API that runs it."
            => "Change the step or its flow, as the message says.",
        SecretsNotCompared = "secrets-not-compared": "A diff by a caller who may only read ignores the secrets that a file has in plain text."
            => "Compare with the right to apply the file, or keep the encrypted values of an export in it.",
        MissingDictionary = "missing-dictionary": "An expression reads a dictionary or an entry that is not deployed in the environment."
            => "Deploy the dictionary with that entry, correct the expression, or give it a default with `?:`.",
        EncryptionIncomplete = "encryption-incomplete": "An API does not decrypt with a key or for a topic that it encrypts."
            => "Put the step in both `publish` and `subscribe`, with the same `key` and `topics`.",
        UnknownServer = "unknown-server": "A listener has an ID in `servers`, or a Kafka `port`, that the API's edges do not have."
            => "Correct the ID, or start an edge with that server. Remove `port`, unless a load balancer listens there or all clients use plaintext.",
        MissingProperty = "missing-property": "A plan's security, an endpoint or a resource reads a property that the API does not have."
            => "Add the property, correct its key, or give it a default with `?:`.",
        MissingResource = "missing-resource": "A step or plan names no resource, one that the API does not have, or one of the wrong type."
            => "Add an enabled resource to `resources`, and refer to it by its name.",
        NeverMatches = "never-matches": "A pattern, a name, a password or a comparison does not mean what it seems to."
            => "Write the form that the message shows.",
        NoEffect = "no-effect": "A setting has no effect in this type of API, or without another setting."
            => "Remove the setting.",
        NoTerms = "no-terms": "A plan's `generalConditions` names no published Markdown page, so consumers cannot subscribe to it."
            => "Publish a Markdown page of the API, and name it in `generalConditions`.",
        NotEnforced = "not-enforced": "A draft has a setting that is meant to protect the API, and that edges do not enforce."
            => "Protect the API in another way, and remove the setting.",
        OpenAccess = "open-access": "A keyless plan serves every path, beside a plan with credentials."
            => "List the public paths in the plan's `paths`.",
        OptionalBlacklist = "optional-blacklist": "An expression in a blacklist denies no address if its value is absent."
            => "End the expression with `?: ''` to accept that, or with `?: '0.0.0.0/0,::/0'` to deny all.",
        SchemaIdLost = "schema-id-lost": "A Kafka step can remove or displace the schema ID that deserializers need."
            => "Leave the headers `__key_schema_id` and `__value_schema_id` alone, and build a new key from the fields of `#message.jsonKey`.",
        SelectorPath = "selector-path": "A selector begins with the listener's path, although it is compared with the path after that."
            => "Remove the listener's path from the selector. If requests do repeat it, write the selector without its first slash.",
        SkippedForTools = "skipped-for-tools": "A step depends on the path of the MCP entrypoint, so it does not run for tool calls."
            => "Give its flow a selector of type `mcp` instead, or the paths of the tools.",
        UncheckedMethod = "unchecked-method": "A step that can reject requests does not check a method that another step has overridden."
            => "Select the step for the client's method too, or restrict the new method with `resource-filtering` after the override.",
        UncoveredRoute = "uncovered-route": "A budget or another step does not run for some routes or plans of an LLM API."
            => "Unless that is intended, add the step to a flow for all paths.",
        Undeployable = "undeployable": "A draft cannot be deployed, for example because it names a policy, a resource type or a shared policy group that does not exist."
            => "Give the field the expected value.",
        UnknownField = "unknown-field": "A field is not known. It is stored, and has no effect."
            => "Correct the name, or remove the field.",
        UnknownProperty = "unknown-property": "An expression reads a property that its variable does not have."
            => "Correct the name.",
        UnknownVariable = "unknown-variable": "An expression reads a variable that does not exist."
            => "Correct the name.",
        UnreachableEndpoint = "unreachable-endpoint": "A Kafka endpoint for some tenants is not used, because an earlier one is for all tenants, or no edge has its tenant."
            => "Put it above the endpoint for all tenants, and compare `tenants` with the edges' `--tenant`. Letter case matters.",
        UnreachablePlan = "unreachable-plan": "A keyless plan gets no requests, because an earlier one takes them all."
            => "Give the earlier plan `paths` or a `selectionRule`, or close one of the plans.",
        UnservedEntrypoint = "unserved-entrypoint": "No endpoint can serve an entrypoint of a message API."
            => "Enable the `consumer` or `producer` of an endpoint, or remove the entrypoint.",
        UnsignedIds = "unsigned-ids": "An authorisation service names no user, so signed IDs are bound only to the subscription or the keyless plan."
            => "Assign the attribute `user` in a later step.",
        UnusedStep = "unused-step": "A step is in a phase in which it does nothing."
            => "Move the step to a phase that its policy supports, or remove it.",
    }

    "Applying and deploying" {
        CertificateChain = "certificate-chain": "Clients may be unable to verify the chain of a certificate."
            => "Upload the full chain: the server's certificate, followed by its issuers.",
        CertificateTags = "certificate-tags": "The sharding tags of an API select edges that get no certificate for its host."
            => "Give the certificate the tags of the API.",
        DictionaryKey = "dictionary-key": "Expressions read a dictionary by a key that differs from its `hrid`."
            => "Use the reported key in expressions.",
        DraftChangesLost = "draft-changes-lost": "A rollback discards changes of the draft that were never deployed, such as the publication of a plan."
            => "Export the draft before the rollback if you need the changes, and publish such a plan again.",
        ForeignGroup = "foreign-group": "An API uses a shared policy group of another team."
            => "Check that the API should depend on that team's steps.",
        GeoipDatabaseMissing = "geoip-database-missing": "A step needs a GeoIP database, and an edge that runs it has none."
            => "Set `--geoip-database` on the edges.",
        GroupRoles = "group-roles": "The roles of a group's members differ from those in its specification."
            => "Check the roles with `tidegate member list`.",
        HostRestricted = "host-restricted": "A path without a host was given the environment's first domain."
            => "Set `host` on the path.",
        HostShared = "host-shared": "A host is also used by another team's API or certificate."
            => "Check that both teams should use the host.",
        IdsRevoked = "ids-revoked": "A deployment ends stored conversations of an LLM API, or tasks of an MCP API."
            => "If clients must continue them, restore the setting, which makes their IDs valid again.",
        Managed = "managed": "Terraform or an operator manages the resource, and may undo the change."
            => "Make the change in the tool that manages the resource.",
        MemberNotCopied = "member-not-copied": "A member of an API was not added to its copy."
            => "Ask an administrator to add the member.",
        MoreNotices = "more-notices": "There may be further warnings, because a response or a check has reached its limit."
            => "Run `tidegate lint` on the files.",
        NoApiKey = "no-api-key": "A subscription to a key plan has no key."
            => "Create a key with `tidegate key renew --subscription ID`.",
        NotPruned = "not-pruned": "No document describes a resource, but the caller may not delete it."
            => "Ask its owner to delete it, or add its document.",
        OtherEnvironment = "other-environment": "A list of members belongs to another environment."
            => "Apply the document in that environment, or change its `environment`.",
        OwnerNotTransferred = "owner-not-transferred": "The caller may not transfer an object to the `primaryOwner` of its specification."
            => "Ask an administrator to run `tidegate member transfer`, or remove the field.",
        PageFileMissing = "page-file-missing": "The file of a page's attachment is missing, or a page has an external source, which is never fetched."
            => "Upload the file and attach it to the page, or upload the content with `tidegate page upload`.",
        PageLeftOut = "page-left-out": "A page in a definition, or an imported document, is not stored as a page."
            => "Add the page with `tidegate page upload`.",
        PlanRestored = "plan-restored": "A rollback serves a plan again, or a definition publishes a plan that was deprecated."
            => "Close the plan if it should not be served. To keep it deprecated, give it `status: deprecated` in the file.",
        PlanKeptOpen = "plan-kept-open": "A promotion does not close a plan that has subscribers in the target environment."
            => "Transfer its subscriptions to another plan, or promote with `--close-plans`.",
        PlanStaysClosed = "plan-stays-closed": "A closed plan cannot be reopened."
            => "Add a plan with a new ID.",
        PlanWithdrawn = "plan-withdrawn": "A rollback stops serving a plan."
            => "Deploy a definition with the plan if its subscribers still need it.",
        RenamedId = "renamed-id": "A plan's ID belongs to another API, so the plan has a new one."
            => "Remove `id` from the plan, or use the new ID.",
        ReferencesStale = "references-stale": "The files of notifiers, dashboards or routes may have the old name of a renamed API or application."
            => "Change the name in their files too, if they have files.",
        ReviewRequired = "review-required": "A draft is stored, but needs a review before its deployment."
            => "Run `tidegate review ask`, and apply again once the review is accepted.",
        RolloutByTenant = "rollout-by-tenant": "A rollout may change a Kafka cluster, so its waves take whole tenants."
            => "To try other changes on a few edges first, deploy them separately.",
        RouteTaken = "route-taken": "A path takes requests from another team's API, or loses requests to it."
            => "Choose another host or path, unless this is intended.",
        ShadowedName = "shadowed-name": "A name or ID also identifies another resource."
            => "Rename one of the resources.",
        StaleEtag = "stale-etag": "A document has an etag, but its resource does not exist."
            => "Remove `metadata.etag`.",
        SubscriptionState = "subscription-state": "Applying does not make a declared subscription active, or undo the revocation or the expiry of its key."
            => "Change the state with `tidegate subscription`, or declare a new key.",
        TenantWithoutEndpoint = "tenant-without-endpoint": "An edge receives an API whose endpoints are all for other tenants, so it cannot serve the API."
            => "Add the edge's tenant to `tenants`, or keep the API from the edge with sharding tags.",
        TopicsCanMove = "topics-can-move": "The topics of a Kafka API depend on a value that can change without a deployment, such as a token claim."
            => "Treat each change of that value as a move: stop consumers without a group first, and reset their offsets. Set `onlyMapped` in a mapping that reads claims.",
        TopicsMoved = "topics-moved": "A deployment can make the topic names of running Kafka clients lead to other logs, where their offsets are wrong."
            => "Stop consumers without a group first, and reset their offsets. Commit offsets in the new logs for groups that must not follow `auto.offset.reset`. Deploy a new mapping or prefix to all edges at once.",
        UnconfirmedOwner = "unconfirmed-owner": "The group that owns an API has not confirmed its ownership."
            => "Ask a member of the group to run `tidegate member transfer`.",
        UnknownAccess = "unknown-access": "A page or plan is hidden from consumers, because it names a group or role that does not exist."
            => "Create it, or correct the name. Replace an ID from Gravitee with the name.",
        UnknownMember = "unknown-member": "A member is a user or group that does not exist."
            => "Create the user or group, and apply again.",
        UnknownParent = "unknown-parent": "A page in a definition names a folder that the definition does not have, so it is not published."
            => "Correct the page's parent, or add the folder to `pages`.",
        UnlistedMember = "unlisted-member": "A member exists that the document does not list."
            => "List the member, or apply with `--prune`.",
    }

    "Importing" {
        EndpointKept = "endpoint-kept": "An update keeps an endpoint that differs from the document's server."
            => "Edit the endpoint if it should follow the document.",
        FlowKept = "flow-kept": "An update keeps a flow whose operation is gone, because it has steps of its own."
            => "Remove the flow if it is no longer needed.",
        NeedsCredentials = "needs-credentials": "The document's server requires credentials."
            => "Add them to `security` of the endpoint group.",
        NotValidated = "not-validated": "A schema or a part of one cannot be imported, so it accepts any value."
            => "Save remote schemas as files, and refer to those. Otherwise complete the tool's `inputSchema`, or add a validation step.",
        OperationSkipped = "operation-skipped": "An operation gets no tool, or its tool lacks a parameter or the operation's own servers."
            => "Correct the operation, or write its tool in the definition. A step can set a parameter that the backend needs.",
        ToolRenamed = "tool-renamed": "A tool or an argument has another name than its operation or parameter."
            => "Use the reported name in clients, or change the name in the document.",
        ToolReplaced = "tool-replaced": "An update replaces or removes a tool."
            => "Repeat any changes that you had made to the tool, or check that no client needs it.",
    }
}

impl NoticeCode {
    /// Returns the severity that a notice with this code has, unless its check sets another.
    #[must_use]
    pub const fn severity(self) -> NoticeSeverity {
        match self {
            Self::InvalidPattern
            | Self::NeverMatches
            | Self::NotEnforced
            | Self::SelectorPath
            | Self::UnknownProperty
            | Self::UnknownVariable
            | Self::UnusedStep => NoticeSeverity::BlockerInGuard,
            _ if self.is_error_in_v2() => NoticeSeverity::ErrorInV2,
            _ => NoticeSeverity::Warning,
        }
    }

    /// Returns whether the code says that a part of a document cannot do what it says, which `tidegate/v2` rejects.
    #[must_use]
    pub const fn is_error_in_v2(self) -> bool {
        matches!(
            self,
            Self::AmbiguousNumber
                | Self::Default
                | Self::NoEffect
                | Self::NotEnforced
                | Self::OptionalBlacklist
                | Self::UnknownField
                | Self::UnusedStep
                | Self::InvalidPattern
                | Self::MissingResource
                | Self::NeverMatches
                | Self::SelectorPath
                | Self::UnknownProperty
                | Self::UnknownVariable
                | Self::UnreachablePlan
                | Self::UnservedEntrypoint
        )
    }
}
