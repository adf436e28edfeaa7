//! The least that a replicated commit can cost: a program that has a replicated order's sockets and
//! writes, and nothing else.
//!
//! ```text
//! client --message--> first --message--> second, third
//!        <--answer---   |  durable write at each of the three
//!                       +-- answers once it has written, and one of the others has
//! ```
//!
//! Each of the three is a thread that blocks until there is something to read.

use crate::disk::Disk;
use crate::network::{MESSAGE_BYTES, pair, receive};
use anyhow::{Result, ensure};
use mio::{Events, Interest, Poll, Token};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::thread::JoinHandle;
use std::time::Instant;

/// The number of followers.
const OTHERS: usize = 2;

/// The bare program, and the client's connection to it.
#[derive(Debug)]
pub struct Bare {
    stream: TcpStream,
    threads: Vec<JoinHandle<Result<()>>>,
}

impl Bare {
    /// Starts the three threads, with their files in `directory`.
    ///
    /// # Errors
    /// If the system gives no sockets, or the filesystem cannot write the files.
    pub fn new(directory: &Path) -> Result<Self> {
        let (stream, client) = pair()?;
        let mut threads = Vec::new();
        let mut others = Vec::new();
        let disk = |name: &str| {
            let place = directory.join(name);
            std::fs::create_dir_all(&place)?;
            Disk::new(&place)
        };
        for place in 0..OTHERS {
            let (near, far) = pair()?;
            let disk = disk(&format!("other-{place}"))?;
            others.push(near);
            threads.push(std::thread::spawn(move || follow(far, disk)));
        }
        let disk = disk("first")?;
        threads.push(std::thread::spawn(move || lead(client, others, disk)));
        Ok(Self { stream, threads })
    }

    /// Times `count` messages, one at a time (ns each).
    ///
    /// # Errors
    /// If the connection breaks.
    pub fn round_trips(&mut self, count: usize, mut record: impl FnMut(u64)) -> Result<()> {
        let stream = &mut self.stream;
        let mut message = [7; MESSAGE_BYTES];
        for _ in 0..count {
            let began = Instant::now();
            stream.write_all(&message)?;
            ensure!(receive(stream, &mut message)?, "the connection closed");
            record(began.elapsed().as_nanos() as u64);
        }
        Ok(())
    }

    /// Closes the connection and joins the threads.
    ///
    /// # Errors
    /// If one of the threads failed.
    pub fn stop(self) -> Result<()> {
        drop(self.stream);
        for thread in self.threads {
            thread.join().map_err(|_| anyhow::anyhow!("a thread ended early"))??;
        }
        Ok(())
    }
}

fn follow(mut leader: TcpStream, mut disk: Disk) -> Result<()> {
    let mut message = [0; MESSAGE_BYTES];
    while receive(&mut leader, &mut message)? {
        disk.write()?;
        if leader.write_all(&[1]).is_err() {
            return Ok(());
        }
    }
    Ok(())
}

fn lead(mut client: TcpStream, others: Vec<TcpStream>, mut disk: Disk) -> Result<()> {
    let mut poll = Poll::new()?;
    let mut events = Events::with_capacity(2 * OTHERS);
    let mut streams = Vec::new();
    for (place, stream) in others.into_iter().enumerate() {
        stream.set_nonblocking(true)?;
        let mut stream = mio::net::TcpStream::from_std(stream);
        poll.registry().register(&mut stream, Token(place), Interest::READABLE)?;
        streams.push(stream);
    }
    let mut written = [0_u64; OTHERS];
    let mut sent = 0;
    let mut message = [0; MESSAGE_BYTES];
    while receive(&mut client, &mut message)? {
        sent += 1;
        for stream in &mut streams {
            stream.write_all(&message)?;
        }
        disk.write()?;
        loop {
            for (stream, written) in streams.iter_mut().zip(&mut written) {
                let mut answers = [0; 64];
                match stream.read(&mut answers) {
                    Ok(count) => *written += count as u64,
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                    Err(error) => return Err(error.into()),
                }
            }
            if written.iter().any(|written| *written >= sent) {
                break;
            }
            poll.poll(&mut events, None)?;
        }
        client.write_all(&message)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_message_is_answered() {
        let place = crate::node::folder(None, "bare-").expect("a folder");
        let mut bare = Bare::new(place.path()).expect("it starts");
        let mut count = 0;
        bare.round_trips(50, |_| count += 1).expect("all are answered");
        assert_eq!(count, 50);
        bare.stop().expect("nothing went wrong");
    }
}
