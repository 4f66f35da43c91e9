//! What proc(5) says of a process.

use std::{fs, io};

/// Returns the processes that any thread of `pid` has started and not yet waited for.
///
/// # Errors
/// Fails if the process has exited.
pub fn children(pid: u32) -> io::Result<Vec<u32>> {
    let mut children = Vec::new();
    for thread in fs::read_dir(format!("/proc/{pid}/task"))? {
        let thread = thread?.path();
        let list = match fs::read_to_string(thread.join("children")) {
            Err(_) if !thread.exists() => continue,
            list => list?,
        };
        for child in list.split_whitespace() {
            children.push(child.parse().map_err(io::Error::other)?);
        }
    }
    Ok(children)
}
