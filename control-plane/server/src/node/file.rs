//! `node.json`: which node a data directory belongs to, and whether that node may still take part.
//!
//! The file is made with the directory. Its random incarnation is what tells a node that lost its disk from the one it
//! was; what is noted when a node is dismissed keeps a supervisor from starting it again and again.

use std::{
    fmt,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};
use tidegate_consensus::{Dismissal, Incarnation};
use tidegate_control_auth::{
    RandomError,
    private_file::{self, FileError},
    random_bytes,
};

const NAME: &str = "node.json";

/// Why a node does not start on its data directory.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Random(#[from] RandomError),
    #[error("{0} is damaged; it must hold what this node wrote")]
    Content(PathBuf),
    #[error("the data directory belongs to node {found}, not to node {given}")]
    OtherNode { found: u64, given: u64 },
    #[error("{dismissal}. {}", remedy(*dismissal, *node_id))]
    Dismissed { node_id: u64, dismissal: Dismissal },
    #[error(
        "node {node_id} was a member and its log is gone; a voter that forgot what it promised must not vote again. {}",
        remedy(Dismissal::Wiped, *node_id)
    )]
    LogLost { node_id: u64 },
    #[error(
        "`tidegate-control {0}` was cut off here or failed: a node that started now would be a second cluster beside the \
         one that its data is of. Run the command again"
    )]
    Unfinished(Recovery),
}

/// What makes the node of a data directory a cluster of its own. It does not start before that is done.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Recovery {
    /// From its own data.
    Recover,
    /// From a backup.
    Restore,
}

impl fmt::Display for Recovery {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Recover => "recover",
            Self::Restore => "restore",
        })
    }
}

/// What the operator does about a node that has no part in its cluster any more.
fn remedy(dismissal: Dismissal, node_id: u64) -> String {
    let fresh = "start one with an empty --data-dir and a new join bundle (tidegate token create --kind node)";
    match dismissal {
        Dismissal::Removed | Dismissal::LeftBehind => format!(
            "Ids are never used again: to have a node here, {fresh}, then add it: tidegate cluster add HOST:PORT"
        ),
        Dismissal::Wiped | Dismissal::Diverged => format!(
            "Replace it: {fresh}, then: tidegate cluster add HOST:PORT, tidegate cluster replace {node_id} --with NEW"
        ),
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Content {
    id: u64,
    /// 32 hexadecimal digits.
    incarnation: String,
    /// Whether it has been a member of a cluster.
    #[serde(default)]
    member: bool,
    /// Why it has no part any more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    dismissed: Option<String>,
    /// What has begun and not ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    recovery: Option<Recovery>,
}

/// The file of one node.
#[derive(Debug, Clone)]
pub(crate) struct NodeFile {
    path: PathBuf,
    content: Content,
    incarnation: Incarnation,
}

impl NodeFile {
    /// Id of the node a data directory belongs to; `None` for a new one.
    pub(crate) fn id_in(data_dir: &Path) -> Result<Option<u64>, NodeError> {
        Ok(read(&data_dir.join(NAME))?.map(|content| content.id))
    }

    /// What was begun in a data directory and has not ended.
    pub(crate) fn recovery_in(data_dir: &Path) -> Result<Option<Recovery>, NodeError> {
        Ok(read(&data_dir.join(NAME))?.and_then(|content| content.recovery))
    }

    /// Forgets which node a data directory belongs to.
    pub(crate) fn remove(data_dir: &Path) -> std::io::Result<()> {
        std::fs::remove_file(data_dir.join(NAME))
    }

    /// Reads the file of node `id`, or makes it.
    pub(crate) fn open(data_dir: &Path, id: u64) -> Result<Self, NodeError> {
        let path = data_dir.join(NAME);
        if let Some(content) = read(&path)? {
            if content.id != id {
                return Err(NodeError::OtherNode {
                    found: content.id,
                    given: id,
                });
            }
            let incarnation =
                from_hex(&content.incarnation).ok_or_else(|| NodeError::Content(path.clone()))?;
            if let Some(name) = &content.dismissed {
                return Err(NodeError::Dismissed {
                    node_id: id,
                    // A reason of a newer release is no reason to start.
                    dismissal: Dismissal::named(name).unwrap_or(Dismissal::Removed),
                });
            }
            return Ok(Self {
                path,
                content,
                incarnation,
            });
        }
        let incarnation: Incarnation = random_bytes()?;
        let file = Self {
            path,
            content: Content {
                id,
                incarnation: hex(&incarnation),
                member: false,
                dismissed: None,
                recovery: None,
            },
            incarnation,
        };
        file.write()?;
        Ok(file)
    }

    pub(crate) fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// Refuses a node that was a member and has no log any more, and one that is being recovered.
    pub(crate) fn check_start(&self, has_log: bool) -> Result<(), NodeError> {
        if let Some(recovery) = self.content.recovery {
            return Err(NodeError::Unfinished(recovery));
        }
        if self.content.member && !has_log {
            let node_id = self.content.id;
            return Err(NodeError::LogLost { node_id });
        }
        Ok(())
    }

    /// Notes that the node is a member.
    pub(crate) fn joined(&self) -> Result<(), NodeError> {
        let mut file = self.clone();
        file.content.member = true;
        file.write()
    }

    /// Notes that the node must not start before [`NodeFile::recovered`].
    pub(crate) fn recovering(&self, recovery: Recovery) -> Result<(), NodeError> {
        let mut file = self.clone();
        file.content.recovery = Some(recovery);
        file.write()
    }

    /// Notes that the node is a cluster of its own now.
    pub(crate) fn recovered(&self) -> Result<(), NodeError> {
        let mut file = self.clone();
        file.content.recovery = None;
        file.content.member = true;
        file.write()
    }

    /// Notes that the node has no part in its cluster any more; gives the error it ends with.
    pub(crate) fn dismissed(mut self, dismissal: Dismissal) -> NodeError {
        self.content.dismissed = Some(dismissal.name().to_owned());
        match self.write() {
            Ok(()) => NodeError::Dismissed {
                node_id: self.content.id,
                dismissal,
            },
            Err(error) => error,
        }
    }

    fn write(&self) -> Result<(), NodeError> {
        let text = serde_json::to_string_pretty(&self.content)
            .map_err(|_unprintable| NodeError::Content(self.path.clone()))?;
        Ok(private_file::write(
            &self.path,
            format!("{text}\n").as_bytes(),
        )?)
    }
}

fn read(path: &Path) -> Result<Option<Content>, NodeError> {
    let Some(bytes) = private_file::read(path)? else {
        return Ok(None);
    };
    serde_json::from_slice(&bytes)
        .map(Some)
        .map_err(|_damaged| NodeError::Content(path.to_owned()))
}

fn hex(bytes: &[u8]) -> String {
    use std::fmt::Write as _;
    bytes.iter().fold(String::new(), |mut text, byte| {
        // Writing to a String cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

fn from_hex(text: &str) -> Option<Incarnation> {
    let digits = text.as_bytes().chunks_exact(2);
    if !digits.remainder().is_empty() {
        return None;
    }
    let bytes: Option<Vec<u8>> = digits
        .map(|pair| u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok())
        .collect();
    bytes?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_belongs_to_one_node_and_remembers_who_it_is() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(NodeFile::id_in(directory.path()).unwrap(), None);
        let made = NodeFile::open(directory.path(), 4).unwrap();
        let found = NodeFile::open(directory.path(), 4).unwrap();
        assert_eq!(made.incarnation(), found.incarnation());
        assert_eq!(NodeFile::id_in(directory.path()).unwrap(), Some(4));
        let other = NodeFile::open(directory.path(), 5).unwrap_err();
        assert!(other.to_string().contains("belongs to node 4"), "{other}");
    }

    #[test]
    fn a_member_without_its_log_does_not_start() {
        let directory = tempfile::tempdir().unwrap();
        let node = NodeFile::open(directory.path(), 2).unwrap();
        node.check_start(false).unwrap();
        node.joined().unwrap();
        let node = NodeFile::open(directory.path(), 2).unwrap();
        node.check_start(true).unwrap();
        let lost = node.check_start(false).unwrap_err().to_string();
        assert!(lost.contains("tidegate cluster replace 2"), "{lost}");
    }

    #[test]
    fn a_node_does_not_start_in_the_middle_of_its_recovery() {
        let directory = tempfile::tempdir().unwrap();
        let node = NodeFile::open(directory.path(), 2).unwrap();
        node.recovering(Recovery::Restore).unwrap();
        let found = NodeFile::recovery_in(directory.path()).unwrap();
        assert_eq!(found, Some(Recovery::Restore));
        let node = NodeFile::open(directory.path(), 2).unwrap();
        let refused = node.check_start(true).unwrap_err().to_string();
        assert!(refused.contains("tidegate-control restore"), "{refused}");
        node.recovered().unwrap();
        let node = NodeFile::open(directory.path(), 2).unwrap();
        node.check_start(true).unwrap();
    }

    #[test]
    fn a_dismissed_node_stays_dismissed_and_says_what_to_do() {
        let directory = tempfile::tempdir().unwrap();
        for (dismissal, remedy) in [
            (Dismissal::Removed, "tidegate cluster add"),
            (Dismissal::Wiped, "tidegate cluster replace 3"),
        ] {
            let place = directory.path().join(dismissal.name());
            std::fs::create_dir(&place).unwrap();
            let node = NodeFile::open(&place, 3).unwrap();
            let told = node.dismissed(dismissal).to_string();
            let again = NodeFile::open(&place, 3).unwrap_err().to_string();
            assert_eq!(told, again);
            assert!(told.contains(remedy), "{told}");
        }
    }
}
