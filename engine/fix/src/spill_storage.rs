//! The port to a gateway's *scratch space*, where a session puts what it seldom reads again: its
//! older messages and its ended orders. All of that can be computed from the log, so the space
//! need not outlive the process.

use std::fmt::Debug;

/// Room outside the sessions' own memory.
pub trait Scratch: Debug + Send + Sync {
    /// Keeps the bytes until the block is dropped.
    fn put(&self, bytes: Vec<u8>) -> Box<dyn Block>;
}

/// Bytes in the scratch space.
pub trait Block: Debug + Send {
    fn read(&self) -> Vec<u8>;
}

/// A scratch space in memory.
#[derive(Debug)]
pub(crate) struct Memory;

impl Scratch for Memory {
    fn put(&self, bytes: Vec<u8>) -> Box<dyn Block> {
        Box::new(bytes)
    }
}

impl Block for Vec<u8> {
    fn read(&self) -> Vec<u8> {
        self.clone()
    }
}
