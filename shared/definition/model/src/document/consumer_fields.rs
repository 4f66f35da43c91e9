//! The schemas of applications and subscriptions.

use crate::schema::{Shape::Text, object};

object! {
    application tolerating ["id", "name", "contextRef", "notifyMembers"] {
        /// What the application is for.
        description: Text,
        /// The client ID by which JWT and OAuth2 plans recognise the application.
        clientId: Text,
        /// The certificate, in PEM, by which mTLS plans recognise the application.
        clientCertificate: Text,
        /// The same two values, as Gravitee's Kubernetes operator writes them.
        settings: application_settings::SHAPE,
    }

    application_settings {
        /// The client ID.
        app: application_client::SHAPE,
        /// The certificate.
        tls: application_tls::SHAPE,
    }

    application_client tolerating ["type"] {
        /// It applies if `clientId` is absent at the top.
        clientId: Text,
    }

    application_tls {
        /// It applies if `clientCertificate` is absent at the top.
        clientCertificate: Text,
    }

    subscription {
        /// The API.
        api: reference::SHAPE,
        /// The application.
        application: reference::SHAPE,
        /// The plan.
        plan: Text,
        /// When the subscription expires.
        endingAt: Text,
    }

    reference tolerating ["kind"] {
        /// The name of its manifest.
        name: Text,
        /// The namespace of its manifest.
        namespace: Text,
    }
}
