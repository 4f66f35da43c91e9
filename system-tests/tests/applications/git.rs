//! `git http-backend` in lighttpd.

use std::{
    fs,
    io::{self, Read as _},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    path::Path,
    thread,
    time::{Duration, Instant},
};

use tidegate_testkit::{Server, installed};

use super::fixture::{authority, gateway, isolated, random_bytes, run, target};

/// What the slow link sends in a tenth of a second.
const BYTES_PER_TICK: u64 = 10_000;
/// Takes 35 s on that link. git sends a pack of over 1 MiB in chunks.
const FILE_BYTES: usize = 3_500_000;

fn git(folder: &Path, arguments: &str) -> anyhow::Result<String> {
    let mut command = isolated("git", folder);
    command.args(["-c", "user.name=Ann", "-c", "user.email=ann@example.com"]);
    run(command.args(arguments.split(' ')))
}

fn serve_repository() -> anyhow::Result<Server> {
    Server::start(|port, folder| {
        git(folder, "init --bare --initial-branch=main shop.git")?;
        git(folder, "-C shop.git config http.receivepack true")?;
        let (programs, root) = (git(folder, "--exec-path")?, folder.display());
        let settings = format!(
            r#"server.modules = ("mod_setenv", "mod_alias", "mod_cgi")
            server.bind = "127.0.0.1"
            server.port = {port}
            server.document-root = "{root}"
            alias.url = ("" => "{}/git-http-backend")
            cgi.assign = ("" => "")
            setenv.set-environment = ("GIT_PROJECT_ROOT" => "{root}", "GIT_HTTP_EXPORT_ALL" => "1")
            "#,
            programs.trim()
        );
        fs::write(folder.join("lighttpd.conf"), settings)?;
        let mut command = isolated(installed("lighttpd")?, folder);
        command.args(["-D", "-f", "lighttpd.conf"]);
        Ok(command)
    })
}

/// Returns a port that leads to `edge`, and is slow in that direction.
fn slow_link(edge: SocketAddr) -> io::Result<u16> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let port = listener.local_addr()?.port();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            thread::spawn(move || relay(&client, edge));
        }
    });
    Ok(port)
}

fn relay(mut client: &TcpStream, edge: SocketAddr) -> io::Result<()> {
    let edge = &TcpStream::connect(edge)?;
    thread::scope(|scope| {
        scope.spawn(move || {
            while io::copy(&mut client.take(BYTES_PER_TICK), &mut &*edge)? > 0 {
                thread::sleep(Duration::from_millis(100));
            }
            edge.shutdown(Shutdown::Write)
        });
        let copied = io::copy(&mut &*edge, &mut client);
        client.shutdown(Shutdown::Both).and(copied.map(drop))
    })
}

#[test]
#[ignore = "pushes for 35 seconds; run by make peers"]
fn git_pushes_for_over_thirty_seconds_and_clones() -> anyhow::Result<()> {
    let server = serve_repository()?;
    let system = gateway("/git", &target(&server))?;
    let (home, file) = (system.data_dir(), random_bytes(FILE_BYTES));
    git(home, "init --initial-branch=main first")?;
    fs::write(home.join("first/file"), &file)?;
    git(home, "-C first add file")?;
    git(home, "-C first commit --message=Add")?;

    let (port, start) = (slow_link(system.edge(0)?)?, Instant::now());
    let push = format!("-C first push http://localhost:{port}/git/shop.git main");
    git(home, &push)?;
    assert!(start.elapsed() > Duration::from_secs(30));

    let edge = authority(&system)?;
    git(home, &format!("clone http://{edge}/git/shop.git second"))?;
    assert!(fs::read(home.join("second/file"))? == file);
    Ok(())
}
