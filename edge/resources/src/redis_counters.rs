//! Finds the Redis server that has the counters of an environment.
//!
//! In a Redis Cluster the keys of one script call must share a slot, so all counters of an environment get one hash tag.

use redis::{
    AsyncConnectionConfig, ErrorKind, RedisError, ServerErrorKind, aio::MultiplexedConnection,
};

use crate::redis_servers::Servers;

/// A connection to the server that has the counters.
pub(crate) struct CounterServer {
    pub(crate) connection: MultiplexedConnection,
    /// Key prefix: environments may share a Redis, and have the same plans.
    pub(crate) prefix: String,
}

impl CounterServer {
    /// Connects to the configured server or, if that is a node of a cluster, to the node that it names.
    pub(crate) async fn connect(
        servers: &mut Servers,
        environment: &str,
        config: &AsyncConnectionConfig,
    ) -> Result<Self, RedisError> {
        let mut server = Self {
            connection: servers.connect(config).await?,
            prefix: format!("tidegate:limit:{environment}:"),
        };
        match server.probe().await {
            Err(error) if is_cluster_error(&error) => {}
            probed => return probed.map(|()| server),
        }
        server.prefix = format!("tidegate:limit:{{{environment}}}:");
        if let Err(error) = server.probe().await {
            let mut owner = servers.redirected(&error).ok_or(error)?;
            server.connection = owner.connect(config).await?;
            server.probe().await?;
        }
        Ok(server)
    }

    /// Fails if the server does not respond, or is a cluster node that does not have all keys of the prefix.
    async fn probe(&mut self) -> Result<(), RedisError> {
        // No script has this hash, but a cluster checks the keys first.
        let mut probe = redis::cmd("EVALSHA");
        probe.arg("0".repeat(40)).arg(2);
        probe
            .arg(format!("{}1", self.prefix))
            .arg(format!("{}2", self.prefix));
        match probe.exec_async(&mut self.connection).await {
            Err(error) if error.is_io_error() || is_cluster_error(&error) => Err(error),
            Ok(()) | Err(_) => Ok(()),
        }
    }
}

fn is_cluster_error(error: &RedisError) -> bool {
    let is_cross_slot = error.kind() == ErrorKind::Server(ServerErrorKind::CrossSlot);
    is_cross_slot || error.is_cluster_error()
}
