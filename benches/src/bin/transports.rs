//! `transports`: epoll, io_uring and AF_XDP in turns, between network namespaces: under a bare echo
//! with one and with 1,000 connections, and under a node. Clients use kernel sockets.
#![forbid(unsafe_code)]

use anyhow::{Result, bail};
use clap::Parser;
use gavel_benches::echo::{self, CONNECTIONS, Echo};
use gavel_benches::figures::{Times, median};
use gavel_benches::node;
use gavel_benches::orders::Flow;
use gavel_io::cpu;
use gavel_lab::hosts::{self, Hosts};
use gavel_lab::node::{PrivateNode, Setup};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

const TRANSPORTS: [&str; 3] = ["epoll", "io_uring", "xdp"];
const CASES: [&str; 3] = ["echo, 1 connection", "echo, 1,000 connections", "order to report"];
/// Samples of a case in a round. As many unmeasured ones come first, while the previous server
/// stops polling.
const SAMPLES: usize = 1_000;

/// Compares the transports of the order port. It needs root and two CPUs.
#[derive(Debug, Parser)]
#[command(name = "transports")]
struct Args {
    /// Where the logs go. In memory, the disk does not hide the network.
    #[arg(long, default_value = "/dev/shm")]
    data: PathBuf,
    /// How often the transports take turns.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
}

struct Side {
    echo: Echo,
    flow: Flow,
    _node: PrivateNode,
    times: [Times; 3],
    /// By echo case and round: the server's time for a message.
    server_us: [Vec<f64>; 2],
}

fn main() -> ExitCode {
    node::main("transports", || {
        match &std::env::args().collect::<Vec<_>>()[..] {
            [_, verb, transport, address, socket] if verb == echo::VERB => {
                echo::serve(transport, address.parse()?, socket.as_ref())?;
            }
            _ => measure(&Args::parse())?,
        }
        Ok(true)
    })
}

fn measure(args: &Args) -> Result<()> {
    hosts::move_in()?;
    let [client_cpu, .., server_cpu] = cpu::allowed_cpus()[..] else { bail!("it needs two CPUs") };
    gavel_io::open_file_limit::raise_limit();
    let folder = node::folder(Some(&args.data), "transports-")?;
    let mut hosts = Hosts::new(6)?;
    cpu::pin_current(server_cpu)?;
    let start = |(host, transport)| Side::start(&mut hosts, host, transport, folder.path());
    let mut sides = [1, 3, 5].into_iter().zip(TRANSPORTS).map(start).collect::<Result<Vec<_>>>()?;
    cpu::pin_current(client_cpu)?;
    for _ in 0..args.rounds {
        sides.iter_mut().try_for_each(Side::round)?;
    }
    println!("{}  server, a message", Times::heading());
    for (case, name) in CASES.iter().enumerate() {
        for (side, transport) in sides.iter_mut().zip(TRANSPORTS) {
            let server = side.server_us.get_mut(case).map(|us| format!("  {:.1}", median(us)));
            let row = side.times[case].row(&format!("{name}: {transport}"));
            println!("{row}{}", server.unwrap_or_default());
        }
    }
    let saved = |case: usize| sides[0].times[case].us(50.0) - sides[2].times[case].us(50.0);
    println!("At p50 AF_XDP saves the echo {:.1} us and an order {:.1} us", saved(0), saved(2));
    Ok(())
}

impl Side {
    /// The node runs on `host`, and the echo on the next one.
    fn start(hosts: &mut Hosts, host: u8, transport: &str, folder: &Path) -> Result<Self> {
        let binary = std::env::current_exe()?;
        let addresses = hosts.addresses();
        let echo =
            Echo::start(&hosts.entrance(host + 1), transport, addresses[usize::from(host)].1)?;
        hosts.uses_xdp = transport == "xdp";
        let receive = if hosts.uses_xdp { "epoll" } else { transport };
        let config = folder.join(format!("{transport}.toml"));
        std::fs::write(&config, format!("[orders]\nreceive = {receive:?}\n"))?;
        let prefix = hosts.prepare_node(host, &binary, &config)?;
        let data = Some(folder.join(transport));
        let address = addresses[usize::from(host) - 1].1;
        let setup = Setup { data, config: Some(config), prefix, ..Setup::default() };
        let mut node = PrivateNode::spawn_as(binary, &setup, Some(address))?;
        node.wait_ready()?;
        let flow = Flow::open(address, 1, SAMPLES)?;
        Ok(Self {
            echo,
            flow,
            _node: node,
            times: Default::default(),
            server_us: Default::default(),
        })
    }

    fn round(&mut self) -> Result<()> {
        for (case, connections) in [1, CONNECTIONS].into_iter().enumerate() {
            (0..SAMPLES).try_for_each(|_| self.echo.round_trip(connections).map(drop))?;
            let before = self.echo.server_busy_ns;
            for _ in 0..SAMPLES {
                self.times[case].record(self.echo.round_trip(connections)?);
            }
            let busy_us = (self.echo.server_busy_ns - before) as f64 / 1e3;
            self.server_us[case].push(busy_us / SAMPLES as f64);
        }
        self.flow.one_at_a_time(SAMPLES, |_| {})?;
        self.flow.one_at_a_time(SAMPLES, |ns| self.times[2].record(ns))
    }
}
