//! Notifies the service manager, such as systemd, of the state of this program: `sd_notify(3)`.

use std::{
    env,
    ffi::OsStr,
    io,
    os::{
        linux::net::SocketAddrExt as _,
        unix::{
            ffi::OsStrExt as _,
            net::{SocketAddr, UnixDatagram},
        },
    },
    time::Duration,
};

/// The variable with the socket of the service manager; not set without one.
const SOCKET: &str = "NOTIFY_SOCKET";

/// Reports that the program has started, and its status. Call it again when the status changes.
pub fn ready(status: &str) {
    notify(&format!("READY=1\nSTATUS={status}"));
}

/// Reports that the program is stopping, which takes at most `timeout`.
pub fn stopping(timeout: Duration) {
    let timeout = timeout.as_micros();
    notify(&format!(
        "STOPPING=1\nSTATUS=stopping\nEXTEND_TIMEOUT_USEC={timeout}"
    ));
}

fn notify(message: &str) {
    let Some(socket) = env::var_os(SOCKET) else {
        return;
    };
    if let Err(error) = send(&socket, message) {
        tracing::warn!(%error, "the service manager cannot be notified");
    }
}

fn send(socket: &OsStr, message: &str) -> io::Result<()> {
    let address = match socket.as_bytes() {
        // An abstract socket, which has no file.
        [b'@', name @ ..] => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    UnixDatagram::unbound()?.send_to_addr(message.as_bytes(), &address)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manager_is_notified_at_an_abstract_socket_and_at_a_path() {
        let name = format!("tidegate-notify-{}", std::process::id());
        let path = env::temp_dir().join(&name);
        for (socket, address) in [
            (format!("@{name}"), SocketAddr::from_abstract_name(&name)),
            (path.display().to_string(), SocketAddr::from_pathname(&path)),
        ] {
            let manager = UnixDatagram::bind_addr(&address.unwrap()).unwrap();
            send(OsStr::new(&socket), "READY=1").unwrap();
            let mut received = [0; 64];
            let length = manager.recv(&mut received).unwrap();
            assert_eq!(&received[..length], b"READY=1");
        }
        std::fs::remove_file(path).unwrap();
    }
}
