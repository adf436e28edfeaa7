//! The types of a node's agents on real files and sockets.

use super::deferred_error_drop::DiskFullRelay;
use gavel_contract::{Egress, Ingress};
use gavel_io::file_store::DataFiles;
use gavel_io::storage::{FileLogStore, TailingReader};
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::{Assembly, PortTypes, Ports};

/// The port types of a real host. `I` receives clients' bytes, and `E` sends to clients.
pub(crate) struct HostPorts<I, E>(std::marker::PhantomData<(I, E)>);

impl<I: Ingress, E: Egress> PortTypes for HostPorts<I, E> {
    type Store = DiskFullRelay<FileLogStore>;
    type Log = TailingReader;
    type Files = DataFiles;
    type Codec = Zstd;
    type Ingress = I;
    type Egress = E;
}

pub(crate) type NodePorts<I, E> = Ports<HostPorts<I, E>>;
pub(crate) type Node<M, I, E> = Assembly<M, HostPorts<I, E>>;
