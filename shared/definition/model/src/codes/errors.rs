//! The table of error codes. `make fix` makes `docs/reference/error-codes.md` from it.

use super::declare::codes;

codes! {
    /// Why a call to the control plane failed. The text of a released code never changes.
    pub enum ErrorCode;

    "Any request" {
        Invalid = "INVALID": "A field of the request is invalid."
            => "Correct the fields that the error lists.",
        NotFound = "NOT_FOUND": "A resource that the request names does not exist."
            => "Check its name or ID, and the environment.",
        NameTaken = "NAME_TAKEN": "Another resource has the name or the ID."
            => "Choose another name.",
        NotDeletable = "NOT_DELETABLE": "The resource is built in, or cannot be deleted by this call."
            => "Change the resource instead.",
        EtagConflict = "ETAG_CONFLICT": "The resource has changed since the version that the request names."
            => "Read the resource again, and repeat the change on that version.",
        Contention = "CONTENTION": "Too many concurrent writes change the same resources."
            => "Retry the request.",
        IdempotencyKeyReused = "IDEMPOTENCY_KEY_REUSED": "The idempotency key was used for a different request."
            => "Use a new key for each new request.",
        Limit = "LIMIT": "The request exceeds a fixed limit, which the message names."
            => "Delete unused resources, or send smaller parts.",
        TooLarge = "TOO_LARGE": "The request, or the change that it makes, is too large."
            => "Send smaller parts.",
        FeatureLevel = "FEATURE_LEVEL": "The cluster's feature level is too low for the request."
            => "Upgrade all nodes, and run `tidegate cluster raise-level`.",
        RevisionGone = "REVISION_GONE": "A watch resumes from a revision that is no longer kept."
            => "List the resources again, and watch from the revision of that list.",
        MethodUnknown = "METHOD_UNKNOWN": "The node does not serve this gRPC method."
            => "Check the method and the port, or upgrade the node.",
        RateLimited = "RATE_LIMITED": "The caller has made too many attempts."
            => "Wait before the next attempt.",
        Overloaded = "OVERLOADED": "The node is busy."
            => "Retry with backoff.",
        Exhausted = "EXHAUSTED": "There are too many watchers, unsent e-mails or accounts that await approval."
            => "Retry later.",
        DiskFull = "DISK_FULL": "A node has too little disk space for the write."
            => "Free some space, or enlarge the disk.",
        NoLeader = "NO_LEADER": "The cluster has no leader with a quorum."
            => "Retry. `tidegate cluster doctor` shows which nodes are missing.",
        Deadline = "DEADLINE": "The deadline has passed, and a write may or may not have taken effect."
            => "Repeat the request with the same idempotency key.",
        Shutdown = "SHUTDOWN": "The node is shutting down."
            => "Retry on another node.",
        Internal = "INTERNAL": "The node failed unexpectedly."
            => "Look for the cause in the node's log.",
    }

    "HTTP requests" {
        PathUnknown = "PATH_UNKNOWN": "No route has this path."
            => "Compare the path with the OpenAPI document.",
        MethodNotAllowed = "METHOD_NOT_ALLOWED": "The route does not support this method."
            => "Use a method of the `Allow` header.",
        MediaType = "MEDIA_TYPE": "The body has an unsupported content type."
            => "Send the `Content-Type` that the message names.",
        Timeout = "TIMEOUT": "The request's body did not arrive in time."
            => "Send the request again.",
        OriginNotAllowed = "ORIGIN_NOT_ALLOWED": "The page's origin may not call the API."
            => "Add the origin to the nodes' setting `rest-origins`.",
        HostNotAllowed = "HOST_NOT_ALLOWED": "A loopback listener was called by another host name."
            => "Use `localhost`, `127.0.0.1` or `[::1]`.",
        CsrfTokenInvalid = "CSRF_TOKEN_INVALID": "A write has a session cookie, but not the session's CSRF token."
            => "Send the session's `csrfToken` in `X-Xsrf-Token`.",
    }

    "Logins and permissions" {
        TokenMissing = "TOKEN_MISSING": "The request has no token."
            => "Log in, or send a bearer token.",
        TokenInvalid = "TOKEN_INVALID": "The token is malformed, unknown or revoked."
            => "Log in again, or use another token.",
        TokenExpired = "TOKEN_EXPIRED": "The token has expired."
            => "Log in again, or create a new token.",
        TokenUnreadable = "TOKEN_UNREADABLE": "The node cannot read its stored tokens."
            => "Use another node, and look for the cause in this node's log.",
        PermissionDenied = "PERMISSION_DENIED": "The user lacks the permission that the message names."
            => "Ask an owner or an administrator for a role with that permission.",
        RoleInsufficient = "ROLE_INSUFFICIENT": "The token's role does not permit the call."
            => "Use a token with a role that does.",
        UserDisabled = "USER_DISABLED": "The token's user is disabled."
            => "Ask an administrator to enable the user.",
        LoginFailed = "LOGIN_FAILED": "The credentials are wrong, or the login was rejected."
            => "Check the credentials, and log in again.",
        PasswordsDisabled = "PASSWORDS_DISABLED": "The cluster accepts no passwords."
            => "Log in through its OpenID provider.",
        NotASession = "NOT_A_SESSION": "The token of a logout does not belong to a session."
            => "Revoke the token instead.",
        TicketInvalid = "TICKET_INVALID": "The login link does not belong to the running `tidegate dev`."
            => "Open the link that the command has printed.",
        OidcNotConfigured = "OIDC_NOT_CONFIGURED": "The cluster has no OpenID provider."
            => "Use a password or a token, or configure single sign-on.",
        OidcUnavailable = "OIDC_UNAVAILABLE": "The OpenID provider is unavailable."
            => "Retry later, or use a password or a token.",
        OidcStateInvalid = "OIDC_STATE_INVALID": "The login has expired, or was started in another browser."
            => "Log in again.",
        OidcLoginRejected = "OIDC_LOGIN_REJECTED": "The OpenID provider rejected the login."
            => "Check the user's access at the provider.",
    }

    "Users and members" {
        UserExists = "USER_EXISTS": "Another user has the name."
            => "Choose another name.",
        LinkTaken = "LINK_TAKEN": "Another user is linked to this identity of the OpenID provider."
            => "Unlink or delete that user first.",
        LastAdmin = "LAST_ADMIN": "The change would leave the cluster without lasting administrator access."
            => "Add another administrator or admin token first.",
        TooManyTokens = "TOO_MANY_TOKENS": "The user has the maximum number of tokens."
            => "Revoke a token first.",
        PrimaryOwner = "PRIMARY_OWNER": "The member is a primary owner."
            => "Transfer the ownership first.",
        RoleInUse = "ROLE_IN_USE": "Members still have the role."
            => "Give those members another role first.",
        RegistrationClosed = "REGISTRATION_CLOSED": "The portal takes no registrations."
            => "Ask an administrator for an account.",
        LinkInvalid = "LINK_INVALID": "The link from an e-mail has expired, has been used or is incomplete."
            => "Ask for a new link.",
    }

    "APIs and environments" {
        ApiExists = "API_EXISTS": "The API to be created exists already."
            => "Choose another name, or update that API.",
        ApiStarted = "API_STARTED": "The API to be deleted is started."
            => "Stop the API first, or delete it with `--close-plans`.",
        ApiSubscribed = "API_SUBSCRIBED": "An API to be pruned has open subscriptions."
            => "Close the subscriptions, or delete the API with `--close-plans`.",
        BreakingChange = "BREAKING_CHANGE": "A `tidegate/v2` manifest would open an API, or lock its clients out."
            => "Check the findings with `tidegate diff`. If the change is intended, apply it with `--allow-breaking`.",
        PruneChanged = "PRUNE_CHANGED": "Pruning would delete a resource that the caller has not confirmed."
            => "Run the command again, and check its list.",
        AdoptionRequired = "ADOPTION_REQUIRED": "A document has the name of an application that another user owns."
            => "Choose another name. If its members may have that access, apply it once with `tidegate apply --adopt`.",
        ManagedElsewhere = "MANAGED_ELSEWHERE": "Another tool manages the resource."
            => "Change the resource with that tool, or take it over as the message describes.",
        ClaimTaken = "CLAIM_TAKEN": "Another API or certificate has the path or host."
            => "Choose another path or host.",
        AssetInUse = "ASSET_IN_USE": "Another resource depends on the dictionary, shared policy group or certificate."
            => "Remove that reference first, or ask an administrator.",
        CertificateNotOrdered = "CERTIFICATE_NOT_ORDERED": "The certificate to be renewed or revoked was not ordered by Tidegate."
            => "Renew or revoke it at its authority, and store the new one.",
        RevocationFailed = "REVOCATION_FAILED": "The certificate authority has not confirmed a revocation."
            => "Correct the cause in the message, and revoke the certificate again.",
        FormatUnsupported = "NO_SUCH_SPELLING": "The resource cannot be exported in this format."
            => "Choose another format.",
        NotHttp = "NOT_HTTP": "An API without an HTTP listener cannot be exported as OpenAPI."
            => "Choose another format.",
        EnvironmentExists = "ENVIRONMENT_EXISTS": "Another environment has the ID."
            => "Choose another ID.",
        EnvironmentInUse = "ENVIRONMENT_IN_USE": "The environment to be deleted is not empty."
            => "Delete or revoke what the message lists.",
        TooManyEnvironments = "TOO_MANY_ENVIRONMENTS": "The cluster has the maximum number of environments."
            => "Delete an environment first.",
    }

    "Deployments and rollouts" {
        ApiNotDeployable = "API_NOT_DEPLOYABLE": "The API's draft cannot be deployed."
            => "Correct the fields that the error lists.",
        AssetNotDeployable = "ASSET_NOT_DEPLOYABLE": "The draft of a shared object cannot be deployed."
            => "Correct the fields that the error lists.",
        RollbackRejected = "ROLLBACK_REFUSED": "The earlier deployment is no longer valid."
            => "Correct what the error lists, or choose another deployment.",
        ContentWithdrawn = "CONTENT_WITHDRAWN": "A gate has rolled back the same content before."
            => "Change the content, or deploy it with `--force`.",
        RolloutInProgress = "ROLLOUT_IN_PROGRESS": "A rollout of the resource is in progress."
            => "Wait for the rollout, or end it with `tidegate rollout abort`.",
        RolloutNotPossible = "ROLLOUT_NOT_POSSIBLE": "The change involves fetched values, which reach all edges at once, or its gates lack analytics. Or its waves would split a tenant between two Kafka clusters, or store records that other edges cannot decrypt."
            => "Deploy the change without waves. For encryption, deploy the change to `subscribe` first.",
        RolloutFinished = "ROLLOUT_FINISHED": "The rollout is no longer in progress."
            => "Read its outcome with `tidegate rollout status`.",
        RolloutInOtherWave = "ROLLOUT_IN_OTHER_WAVE": "The rollout is not in the wave that the request names."
            => "Check the current wave before repeating the request.",
        NothingToPromote = "NOTHING_TO_PROMOTE": "The API has no deployment to promote."
            => "Deploy the API first.",
        ForeignOwner = "FOREIGN_OWNER": "The promotion would replace an API, or run a shared policy group, of another team."
            => "Transfer the ownership, or apply the API in the target environment.",
        ObjectRejected = "OBJECT_REFUSED": "The progress of a deployment shows that an edge rejected it, without the reason."
            => "Look for the reason in the edge's log.",
        VersionRejected = "VERSION_REFUSED": "The progress of a deployment shows that an edge rejected the whole view."
            => "Remove the cause that the message names.",
        RolledBack = "ROLLED_BACK": "The progress of a deployment shows that its rollout was rolled back."
            => "Remove the cause that the message names, and deploy again.",
    }

    "Reviews and scores" {
        ReviewRequired = "REVIEW_REQUIRED": "No review has accepted this content."
            => "Ask for a review, and repeat the request once it is accepted.",
        ReviewOff = "REVIEW_OFF": "The environment requires no reviews."
            => "Deploy without a review.",
        ReviewState = "REVIEW_STATE": "The review's state does not allow this step."
            => "Read the review's current state.",
        ScoreTooLow = "SCORE_TOO_LOW": "The API's score is below the environment's minimum."
            => "Correct the findings of `tidegate score --api`.",
        ScorePending = "SCORE_PENDING": "The API is still being scored."
            => "Retry the request.",
        FunctionInUse = "FUNCTION_IN_USE": "A ruleset uses the function."
            => "Change the ruleset first.",
        FunctionTimeout = "FUNCTION_TIMEOUT": "A function of a ruleset ran for too long."
            => "Remove the loop or the slow work from the function.",
    }

    "Plans and subscriptions" {
        PlanState = "PLAN_STATE": "The plan's status does not allow the request."
            => "Change the status first. A closed plan needs a successor with a new ID.",
        PlanOpen = "PLAN_OPEN": "The API to be deleted has open plans."
            => "Close the plans first, or delete the API with `--close-plans`.",
        PlanInUse = "PLAN_IN_USE": "A plan that would disappear has open subscriptions."
            => "Close the plan or its subscriptions first.",
        PlanIdTaken = "PLAN_ID_TAKEN": "Another API has a plan with this ID."
            => "Choose another ID, or leave the ID out.",
        PlanRejected = "PLAN_REFUSED": "The API would be invalid with the plan's new status."
            => "Correct the fields that the error lists.",
        PlanSecurity = "PLAN_SECURITY": "The target plan of a transfer has another type of security."
            => "Choose a plan of the same type, or create a new subscription.",
        PlanNotSubscribable = "PLAN_NOT_SUBSCRIBABLE": "The plan needs no subscription."
            => "Call the API directly, or choose another plan.",
        PlanWithoutKeys = "PLAN_WITHOUT_KEYS": "The subscription's plan has no API keys."
            => "Use the credential that the plan requires.",
        SubscriptionExists = "SUBSCRIPTION_EXISTS": "An open subscription conflicts with the new one."
            => "Use that subscription, or close it first.",
        SubscriptionState = "SUBSCRIPTION_STATE": "The subscription does not allow this change in its current state."
            => "Change its status first, or create a new subscription.",
        ClientIdMissing = "CLIENT_ID_MISSING": "The plan needs an application with a client ID."
            => "Give the application a client ID.",
        ClientIdTaken = "CLIENT_ID_TAKEN": "Another application has the client ID."
            => "Choose another client ID.",
        ClientCertificateMissing = "CLIENT_CERTIFICATE_MISSING": "The plan needs an application with a client certificate."
            => "Give the application a client certificate.",
        KeyTaken = "KEY_TAKEN": "Another subscription has the API key."
            => "Choose another key, or let the node generate one.",
        KeyRevoked = "KEY_REVOKED": "The API key is revoked."
            => "Renew the subscription's key.",
        TermsNotAccepted = "TERMS_NOT_ACCEPTED": "The plan's terms and conditions have not been accepted."
            => "Accept them in a new subscription.",
        TermsChanged = "TERMS_CHANGED": "The accepted revision of the terms and conditions is outdated."
            => "Read and accept the current revision.",
        NoWebhook = "NO_WEBHOOK": "The subscription is not to a push plan."
            => "Name a subscription that has a webhook.",
        NoFailedMessage = "NO_FAILED_MESSAGE": "No message blocks the webhook."
            => "Remove the cause of the failure, and restart the subscription.",
        ReplayUnsupported = "REPLAY_UNSUPPORTED": "Only an API that is deployed on Kafka can replay messages."
            => "Publish the messages again.",
    }

    "Pages and media" {
        FolderNotEmpty = "FOLDER_NOT_EMPTY": "The folder still has pages."
            => "Move or delete those pages first.",
        PageInUse = "PAGE_IN_USE": "The page has the terms and conditions of a plan."
            => "Change or close the plan first.",
        MediaInUse = "MEDIA_IN_USE": "Another resource uses the file."
            => "Remove that reference first.",
    }

    "Analytics, notifications and debugging" {
        AnalyticsOff = "ANALYTICS_OFF": "The cluster stores no analytics."
            => "Change the nodes' setting `analytics-store`.",
        AnalyticsUnavailable = "ANALYTICS_UNAVAILABLE": "The analytics store cannot be queried."
            => "Retry, and check the store if the error persists.",
        QueryTooExpensive = "QUERY_TOO_EXPENSIVE": "The query would read too much data."
            => "Shorten the period, or add filters.",
        NodesMissing = "NODES_MISSING": "The record was not found, but some nodes did not respond."
            => "Retry when all nodes are reachable.",
        NotifierInUse = "NOTIFIER_IN_USE": "An alert names the notifier."
            => "Change the alert first.",
        NoSmtp = "NO_SMTP": "The nodes have no mail server."
            => "Set `smtp-url` on every node.",
        EmailUnavailable = "EMAIL_UNAVAILABLE": "The e-mail cannot be sent at present."
            => "Retry later.",
        WebhookFailed = "WEBHOOK_FAILED": "The webhook of a broadcast failed."
            => "Check its URL and its receiver.",
        OwnerUnreachable = "OWNER_UNREACHABLE": "The node that owns the quota's counter did not respond."
            => "Retry the request.",
        NotDebuggable = "NOT_DEBUGGABLE": "This type of API cannot be debugged."
            => "Use the API's logs instead.",
        NoEdge = "NO_EDGE": "No connected edge is entitled to the API."
            => "Connect an edge with the API's environment and tags.",
        EdgeNotEntitled = "EDGE_NOT_ENTITLED": "The edge's environment or tags do not select the API."
            => "Choose another edge.",
        EdgeUnreachable = "EDGE_UNREACHABLE": "The edge is disconnected or busy, or did not respond."
            => "Retry, and check the edge if the error persists.",
        EdgeRejected = "EDGE_REFUSES": "The edge rejected the draft or the debug request."
            => "Remove the cause that the message names.",
    }

    "Joining" {
        TokenUnfit = "TOKEN_UNFIT": "The join token has expired or is of the wrong kind."
            => "Create a new join token.",
        TokenUsedUp = "TOKEN_USED_UP": "The join token has no uses left."
            => "Create a new join token.",
        Revoked = "REVOKED": "The identity was revoked."
            => "Join again with a new token.",
        IdentityUnknown = "IDENTITY_UNKNOWN": "The node does not know the edge."
            => "If no other node knows the edge, join again with a new token.",
        IdentityReplaced = "IDENTITY_REPLACED": "Another edge has joined under this edge's name."
            => "Stop one of the two, or join again under another name.",
        CertificateMissing = "CERTIFICATE_MISSING": "The call needs a client certificate."
            => "Join the cluster first.",
        CertificateInvalid = "CERTIFICATE_INVALID": "The certificate does not belong to an edge of this cluster."
            => "Check the cluster's address, or join again with a new token.",
        CertificateTooOld = "CERTIFICATE_TOO_OLD": "The certificate expired too long ago to be renewed."
            => "Join again with a new token.",
        CertificateMismatch = "REQUEST_OF_ANOTHER": "The certificate does not match the edge or the key of the renewal request."
            => "Join again with a new token.",
    }

    "The cluster" {
        NodeUnreachable = "NODE_UNREACHABLE": "No node of this cluster responds at the address."
            => "Start the node with `--join`, and check the address.",
        OtherCluster = "OTHER_CLUSTER": "The node belongs to another cluster."
            => "Join it with an empty data directory.",
        NodeIdUsed = "NODE_ID_USED": "The node's ID has been used before."
            => "Join it with a new ID and an empty data directory.",
        NodeNotEmpty = "NODE_NOT_EMPTY": "The node to be added already has data."
            => "Join it with an empty data directory.",
        NodeTooOld = "NODE_TOO_OLD": "The node's release does not support the cluster's feature level."
            => "Upgrade the node.",
        LearnerCatchingUp = "STILL_FILLING": "The node was added as a learner, and is still catching up."
            => "Follow its progress with `tidegate cluster status`.",
        MemberOutOfReach = "MEMBER_OUT_OF_REACH": "A member has an address that other machines cannot reach."
            => "Replace that member, or change its address as the message describes.",
        MemberUnreachable = "MEMBER_UNREACHABLE": "A member is unreachable, so its release is unknown."
            => "Restart or remove that member.",
        EdgesOutdated = "EDGES_OUTDATED": "Edges run a release without the new feature level, or would lose tagged APIs with it."
            => "Upgrade or stop the edges that the message names, or give them the `--tags` that it suggests.",
        MembersUnchanged = "MEMBERS_UNCHANGED": "The membership change was rejected."
            => "Remove the cause that the message names.",
        MembersUnknown = "MEMBERS_UNKNOWN": "The outcome of the membership change is unknown."
            => "Check `tidegate cluster status` before repeating the change.",
        TransferFailed = "TRANSFER_FAILED": "The leadership was not transferred."
            => "Choose a voter that is reachable and up to date.",
        BackupRunning = "BACKUP_RUNNING": "The node is already making a backup."
            => "Wait, or use another node.",
        AuthorityExpired = "AUTHORITY_ENDED": "The cluster's CA cannot certify a successor."
            => "See the cause in the message, and check the node's clock.",
    }
}
