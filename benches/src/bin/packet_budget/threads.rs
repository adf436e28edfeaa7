//! Finds the threads of a node.

use anyhow::Result;
use nix::unistd::Pid;
use std::fs;

pub(crate) fn all(process: u32) -> Result<Vec<Pid>> {
    let tasks = fs::read_dir(format!("/proc/{process}/task"))?;
    tasks.map(|task| Ok(Pid::from_raw(task?.file_name().to_string_lossy().parse()?))).collect()
}

pub(crate) fn named(process: u32, name: &str) -> Result<Option<Pid>> {
    let has_name = |thread: &Pid| {
        fs::read_to_string(format!("/proc/{thread}/comm")).is_ok_and(|it| it.trim_end() == name)
    };
    Ok(all(process)?.into_iter().find(has_name))
}
