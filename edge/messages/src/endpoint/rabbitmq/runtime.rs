//! The runtime that the library gets: the worker's, with [`Backpressure`] on its sockets. The library takes no other stream than
//! that of its runtime.

use std::{
    io::{self, Read, Write},
    net::SocketAddr,
    os::fd::{AsFd, AsRawFd},
    time::{Duration, Instant},
};

use async_rs::{Runtime, Tokio, traits::Reactor, util::RuntimeParts};
use futures::{AsyncRead, AsyncWrite, Stream};
use tidegate_policy::budget::ApiShares;

use crate::endpoint::backpressure::{Backpressure, Purpose};

#[derive(Debug, Clone)]
pub(super) struct BackpressureReactor {
    inner: Tokio,
    shares: ApiShares,
    purpose: Purpose,
}

pub(super) fn current(
    shares: &ApiShares,
    purpose: Purpose,
) -> Runtime<RuntimeParts<Tokio, BackpressureReactor>> {
    let reactor = BackpressureReactor {
        inner: Tokio::current(),
        shares: shares.clone(),
        purpose,
    };
    Runtime::new(RuntimeParts::new(Tokio::current(), reactor))
}

impl Reactor for BackpressureReactor {
    type TcpStream = Backpressure<<Tokio as Reactor>::TcpStream>;
    type Sleep = <Tokio as Reactor>::Sleep;

    fn tcp_connect_addr(
        &self,
        address: SocketAddr,
    ) -> impl Future<Output = io::Result<Self::TcpStream>> + Send + 'static {
        let Self {
            inner,
            shares,
            purpose,
        } = self.clone();
        async move {
            Ok(Backpressure::new(
                inner.tcp_connect_addr(address).await?,
                shares,
                purpose,
            ))
        }
    }

    fn register<H: Read + Write + AsFd + AsRawFd + Send + 'static>(
        &self,
        socket: H,
    ) -> io::Result<impl AsyncRead + AsyncWrite + Send + Unpin + 'static> {
        self.inner.register(socket)
    }

    fn sleep(&self, duration: Duration) -> Self::Sleep {
        self.inner.sleep(duration)
    }

    fn interval(&self, period: Duration) -> impl Stream<Item = Instant> + Send + 'static {
        self.inner.interval(period)
    }
}
