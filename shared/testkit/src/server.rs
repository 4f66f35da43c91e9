//! Real third-party servers that edges talk to, each a process on a free port.

use std::{
    fs,
    net::{Ipv4Addr, TcpStream},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, ensure};
use tempfile::TempDir;

use crate::{TEST_TIMEOUT, eventually, free_port};

const ENTRIES: &str = "\
dn: dc=example,dc=org
objectClass: dcObject
objectClass: organization
o: example
dc: example

dn: ou=people,dc=example,dc=org
objectClass: organizationalUnit
ou: people

dn: uid=ann,ou=people,dc=example,dc=org
objectClass: inetOrgPerson
uid: ann
cn: Ann
sn: Smith
mail: ann@example.org
mail: ann@example.com
userPassword: secret
";

/// A server process, killed on drop. `tools/setup-debian.sh` installs the programs.
#[derive(Debug)]
pub struct Server {
    child: Child,
    port: u16,
    _directory: TempDir,
}

impl Server {
    /// Starts a Redis with the password `hush` and no persistence.
    ///
    /// # Errors
    /// Fails if it does not start.
    pub fn redis() -> anyhow::Result<Self> {
        Self::start(|port, directory| {
            let mut command = Command::new("redis-server");
            command.args(["--port", &port.to_string(), "--bind", "127.0.0.1"]);
            command.args(["--save", "", "--requirepass", "hush"]);
            command.arg("--dir").arg(directory);
            Ok(command)
        })
    }

    /// Starts a sentinel that watches the Redis at a port under the name `main`, without a password of its own.
    ///
    /// # Errors
    /// Fails if it does not start.
    pub fn sentinel(redis: u16) -> anyhow::Result<Self> {
        Self::sentinel_with(redis, "")
    }

    /// As [`Server::sentinel`], with more lines of configuration.
    ///
    /// # Errors
    /// Fails if it does not start.
    pub fn sentinel_with(redis: u16, more: &str) -> anyhow::Result<Self> {
        Self::start(|port, directory| {
            let file = directory.join("sentinel.conf");
            let settings = format!(
                "port {port}\nbind 127.0.0.1\ndir {}\n\
                 sentinel monitor main 127.0.0.1 {redis} 1\nsentinel auth-pass main hush\n{more}",
                directory.display()
            );
            fs::write(&file, settings)?;
            let mut command = Command::new("redis-server");
            command.arg(file).arg("--sentinel");
            Ok(command)
        })
    }

    /// Starts an LDAP directory below `dc=example,dc=org`. `ann` has the password `secret` there; `cn=admin` with
    /// `admin-secret` may search.
    ///
    /// # Errors
    /// Fails if it does not start.
    pub fn directory() -> anyhow::Result<Self> {
        Self::directory_with("")
    }

    /// As [`Server::directory`], with more global lines of `slapd.conf`.
    ///
    /// # Errors
    /// Fails if it does not start.
    pub fn directory_with(more: &str) -> anyhow::Result<Self> {
        Self::start(|port, directory| {
            let config = configure(directory, more)?;
            let mut command = Command::new("slapd");
            // Setting a debug level keeps slapd in the foreground.
            command.args(["-d", "0", "-h", &format!("ldap://127.0.0.1:{port}/"), "-f"]);
            command.arg(config);
            Ok(command)
        })
    }

    /// Starts the command that `make` returns for a free port and an empty folder.
    ///
    /// # Errors
    /// Fails if it does not listen on that port in time.
    pub fn start(make: impl FnOnce(u16, &Path) -> anyhow::Result<Command>) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let port = free_port()?;
        let mut command = make(port, directory.path())?;
        let child = command
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .with_context(|| format!("{command:?}: tools/setup-debian.sh installs it"))?;
        let server = Self {
            child,
            port,
            _directory: directory,
        };
        eventually("the server to listen", TEST_TIMEOUT, || {
            Ok(TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok())
        })?;
        Ok(server)
    }

    /// Where it listens, on 127.0.0.1.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Its process ID.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Kills the server.
    ///
    /// # Errors
    /// Fails if it cannot be killed.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.stop();
    }
}

/// Creates the LDAP database and returns the path of its configuration.
fn configure(directory: &Path, more: &str) -> anyhow::Result<PathBuf> {
    let config = directory.join("slapd.conf");
    let data = directory.join("data");
    fs::create_dir(&data)?;
    let schema = "/etc/ldap/schema";
    let text = format!(
        "include {schema}/core.schema\ninclude {schema}/cosine.schema\n\
         include {schema}/inetorgperson.schema\nmodulepath /usr/lib/ldap\n\
         moduleload back_mdb\npidfile {pid}\n{more}database mdb\nsuffix dc=example,dc=org\n\
         rootdn cn=admin,dc=example,dc=org\nrootpw admin-secret\ndirectory {data}\n\
         access to attrs=userPassword by anonymous auth by * none\naccess to * by users read by anonymous auth\n",
        pid = directory.join("pid").display(),
        data = data.display(),
    );
    fs::write(&config, text)?;
    let entries = directory.join("entries.ldif");
    fs::write(&entries, ENTRIES)?;
    let mut command = Command::new("slapadd");
    command.arg("-f").arg(&config).arg("-l").arg(&entries);
    let loaded = command
        .output()
        .context("slapadd: tools/setup-debian.sh installs it")?;
    ensure!(loaded.status.success(), "{loaded:?}");
    Ok(config)
}
