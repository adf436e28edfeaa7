//! Nodes of one process call each other: nothing is serialised, nothing is lost.

use super::{Node, Types};
use futures_util::{Stream, TryStreamExt};
use openraft::EmptyNode;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::v2::RaftNetworkV2;
use openraft::network::{RPCOption, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::{SnapshotOf, VoteOf};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

pub(super) type Addresses = Rc<RefCell<BTreeMap<u64, Node>>>;

type RpcResult<T> = Result<T, RPCError<Types>>;

/// Makes connections.
pub(super) struct Calls(pub(super) Addresses);

/// A connection to one node.
pub(super) struct Connection {
    target: u64,
    addresses: Addresses,
}

impl RaftNetworkFactory<Types> for Calls {
    type Network = Connection;

    async fn new_client(&mut self, target: u64, _node: &EmptyNode) -> Connection {
        Connection { target, addresses: self.0.clone() }
    }
}

impl Connection {
    fn node(&self) -> Node {
        self.addresses.borrow()[&self.target].clone()
    }
}

impl RaftNetworkV2<Types> for Connection {
    type SnapshotData = ();

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _option: RPCOption,
    ) -> RpcResult<AppendResult<Types>> {
        let answer = self.node().append_entries(request).await;
        answer.map_err(|error| Unreachable::new(&error).into())
    }

    /// Pipelines the requests. The default would wait for each answer.
    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        _option: RPCOption,
    ) -> BoxFuture<'s, RpcResult<BoxStream<'s, RpcResult<AppendResult<Types>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + Unpin + 'static,
    {
        let answers = self.node().stream_append(requests);
        let answers = answers.map_err(|error| Unreachable::new(&error).into());
        Box::pin(std::future::ready(Ok(Box::pin(answers) as BoxStream<'s, _>)))
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, ()>,
        _cancel: impl Future<Output = ReplicationClosed> + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let answer = self.node().install_full_snapshot(vote, snapshot).await;
        answer.map_err(|error| Unreachable::new(&error).into())
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _option: RPCOption,
    ) -> RpcResult<VoteResponse<Types>> {
        let answer = self.node().vote(request).await;
        answer.map_err(|error| Unreachable::new(&error).into())
    }
}
