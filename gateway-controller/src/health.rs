//! The health check. It depends on neither the Lease nor the control plane, since a restart would help with neither.

use std::{convert::Infallible, future::ready, time::Duration};

use futures::{StreamExt as _, stream};
use hyper::{
    Request, Response, StatusCode, body::Incoming, server::conn::http1, service::service_fn,
};
use hyper_util::rt::TokioIo;
use tokio::{
    net::{TcpListener, TcpStream},
    time::{sleep, timeout},
};

const CONNECTIONS_MAX: usize = 256;
const TIMEOUT: Duration = Duration::from_secs(2);

/// Serves `/healthz` until it is dropped.
pub(crate) async fn serve(listener: TcpListener) {
    stream::unfold(listener, accept)
        .for_each_concurrent(CONNECTIONS_MAX, respond)
        .await;
}

async fn accept(listener: TcpListener) -> Option<(TcpStream, TcpListener)> {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => return Some((stream, listener)),
            Err(error) => tracing::warn!(%error, "cannot accept a health check"),
        }
        sleep(TIMEOUT).await;
    }
}

async fn respond(stream: TcpStream) {
    let service = service_fn(|request: Request<Incoming>| {
        let mut response = Response::new(String::new());
        if request.uri().path() != "/healthz" {
            *response.status_mut() = StatusCode::NOT_FOUND;
        }
        ready(Ok::<_, Infallible>(response))
    });
    let connection = http1::Builder::new()
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), service);
    // The client reports a failed check.
    let _ = timeout(TIMEOUT, connection).await;
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn serves_only_its_path() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(serve(listener));
        for (path, status) in [("/healthz", "HTTP/1.1 200"), ("/", "HTTP/1.1 404")] {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let request = format!("GET {path} HTTP/1.1\r\nhost: a.test\r\n\r\n");
            stream.write_all(request.as_bytes()).await.unwrap();
            let mut response = String::new();
            stream.read_to_string(&mut response).await.unwrap();
            assert!(response.starts_with(status), "{response}");
        }
    }
}
