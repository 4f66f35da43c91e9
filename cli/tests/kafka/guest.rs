//! A process that a test listens to, and a client that tells whether it is let in.

use std::{
    io::{BufRead as _, BufReader},
    process::Child,
    sync::mpsc::{self, Receiver},
    thread,
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use tidegate_testkit::PATIENCE;

use super::{
    clients::{Way, log_in},
    gateway::Gateway,
};

/// What a client says that has to give up.
const REFUSED: &str = "Authentication failed";

/// A process whose lines a test reads one by one. It ends when this is dropped.
#[derive(Debug)]
pub(crate) struct Speaker {
    process: Child,
    /// Read as they come, so that it is known which of them are old.
    lines: Receiver<String>,
}

/// A client that tells whether it is let in.
#[derive(Debug)]
pub(crate) struct Guest(Speaker);

impl Speaker {
    pub(crate) fn new(mut process: Child) -> anyhow::Result<Self> {
        let output = BufReader::new(process.stdout.take().context("it is piped")?);
        let (said, lines) = mpsc::channel();
        thread::spawn(move || {
            let mut lines = output.lines().map_while(Result::ok);
            lines.try_for_each(|line| said.send(line))
        });
        Ok(Self { process, lines })
    }

    pub(crate) fn says(&mut self) -> anyhow::Result<String> {
        let said = self.lines.recv_timeout(PATIENCE);
        said.context("it says nothing more")
    }

    /// Waits for a line that it says from now on.
    pub(crate) fn goes_on(&mut self) -> anyhow::Result<()> {
        self.lines.try_iter().for_each(drop);
        self.says().map(drop)
    }

    /// Ends it, and gives what it says last.
    pub(crate) fn end(self) -> anyhow::Result<String> {
        self.stop();
        self.lines.iter().last().context("it says nothing")
    }

    fn stop(&self) {
        // The program is a process below this one, which passes the signal on. Both may have ended by themselves.
        let id = i32::try_from(self.process.id()).map(Pid::from_raw);
        let _ = id.map(|id| kill(id, Signal::SIGTERM));
    }
}

impl Drop for Speaker {
    fn drop(&mut self) {
        self.stop();
        let _ = self.process.wait();
    }
}

impl Guest {
    pub(crate) fn new(way: &Way) -> anyhow::Result<Self> {
        Ok(Self(Speaker::new(log_in(way)?)?))
    }

    /// One that has a mechanism, a user and a password.
    pub(crate) fn with(gateway: &Gateway, login: [&str; 3]) -> anyhow::Result<Self> {
        Self::new(&Way {
            login: Some(login.map(str::to_owned)),
            ..gateway.plain(9092)
        })
    }

    /// Waits for the next decision about it. A connection that is lost decides nothing: clients try again then.
    pub(crate) fn is_let_in(&mut self) -> anyhow::Result<bool> {
        loop {
            match self.0.says()?.as_str() {
                "in" => return Ok(true),
                said if said.contains(REFUSED) => return Ok(false),
                _ => {}
            }
        }
    }

    /// Checks that it loses its next connection without being told to give up.
    pub(crate) fn has_to_try_again(&mut self) -> anyhow::Result<()> {
        let said = self.0.says()?;
        ensure!(said.starts_with("out") && !said.contains(REFUSED), "{said}");
        Ok(())
    }
}
