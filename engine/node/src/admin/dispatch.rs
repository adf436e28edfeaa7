//! Dispatches the calls of the admin API, and of the main thread, to the parts of [`Service`].

use super::service::Service;
use crate::cluster::peer_network_maintenance::peers;
use crate::events::event;
use crate::observe::table_rows::Selection;
use crate::observe::{host_metrics, reload_result};
use crate::poll_with_deadline::{CHANGE_TIMEOUT, wait};
use gavel_admin::access_control::Access;
use gavel_admin::{Caller, MatchingNode, Node, Progress, Tables};
use gavel_api::client::OLDER_HISTORY;
use gavel_api::model::{
    BalancePage, BalancePageQuery, Calendars, Firms, Keys, VenueAudit, VenueFile,
};
use gavel_api::model::{
    Book, Change, ConfigCheck, Configuration, Consistency, Order, Replication, Sessions,
    SnapshotFile, Status, SymbolSettings, Venue,
};
use gavel_api::model::{Export, ExportPage, Exposure, ListQuery, Market, TradeQuery};
use gavel_api::model::{
    FillsFrom, FixFeed, FixFills, FixPrices, FixRollback, FixSessions, FixTable, ReportPage,
    ReportsFrom,
};
use gavel_api::{Problem, lock};
use gavel_contract::Clock;
use gavel_pipeline::Handles;
use gavel_types::{Nanos, OperatorAction, Term};
use std::os::fd::BorrowedFd;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

impl Service {
    /// Does the periodic work, ten times a second. `utc` is from the clock that stamps the log.
    pub(crate) fn tick(&self, handles: &mut Handles, utc: Nanos) {
        self.examiner.monitor().tick(handles.applied.read().index, self.clock.mono());
        self.thaw_overdue(utc);
        self.forget_sheets();
        self.forget_dry_runs();
        if self.wants_snapshot.swap(false, Relaxed) {
            handles.snapshot_asked.add(1);
            self.reader.wake_shadow();
        }
    }
}

impl MatchingNode for Service {
    fn catch_up(&self) -> Result<(), Problem> {
        self.reader.catch_up(Consistency::Linearizable)
    }

    fn venue(&self, tables: Tables) -> Result<Venue, Problem> {
        self.reader.read_tables(match tables {
            Tables::All => Selection::All,
            Tables::Limits => Selection::Limits,
            Tables::Ledger => Selection::Ledger,
            Tables::Symbols => Selection::Symbols,
        })
    }

    fn limits(&self, member: &str) -> Result<gavel_api::model::MemberLimits, Problem> {
        Ok(self.look_up_member(member, Selection::AccountLimits)?.limits(member)?.1)
    }

    fn book(&self, symbol: &str, depth: u8, how: Consistency) -> Result<Book, Problem> {
        self.read_book(symbol, depth, how)
    }

    fn symbol(&self, symbol: &str, how: Consistency) -> Result<SymbolSettings, Problem> {
        self.read_symbol(symbol, how)
    }

    fn order(&self, session: &str, cl_ord_id: &str, how: Consistency) -> Result<Order, Problem> {
        self.read_order(session, cl_ord_id, how)
    }

    fn sessions(&self, how: Consistency) -> Result<Sessions, Problem> {
        self.read_sessions(how)
    }

    fn export(&self, export: Export, query: &TradeQuery) -> Result<ExportPage, Problem> {
        self.export_trades(export, query)
    }

    fn balances(&self, query: BalancePageQuery) -> Result<BalancePage, Problem> {
        self.read_balances(query)
    }

    fn market(&self, query: &ListQuery) -> Result<Market, Problem> {
        self.read_market(query)
    }

    fn exposure(&self, query: &ListQuery) -> Result<Exposure, Problem> {
        self.read_exposure(query)
    }

    fn venue_file(&self, how: Consistency) -> Result<VenueFile, Problem> {
        Ok(gavel_venue::show(&*self.reader.committed_reference_data(how)?))
    }

    fn calendars(&self, how: Consistency) -> Result<Calendars, Problem> {
        Ok(gavel_venue::calendars(
            &*self.reader.committed_reference_data(how)?,
            self.clock.now().utc,
        ))
    }

    fn firms(&self, how: Consistency) -> Result<Firms, Problem> {
        Ok(gavel_venue::firms(&*self.reader.committed_reference_data(how)?))
    }

    fn keys(&self, how: Consistency) -> Result<Keys, Problem> {
        let keys = gavel_venue::keys(&*self.reader.committed_reference_data(how)?);
        let fingerprint = self.reader.start.identity.fingerprint();
        Ok(Keys { fingerprint: fingerprint.map(|it| it.to_string()), ..keys })
    }

    fn fix_sessions(&self, how: Consistency) -> Result<FixSessions, Problem> {
        self.read_fix_sessions(how)
    }

    fn fix_table(&self, known: Option<u64>, how: Consistency) -> Result<FixTable, Problem> {
        self.read_fix_table(known, how)
    }

    fn closed_fix_sessions(&self) -> Result<Vec<String>, Problem> {
        self.read_closed_fix_sessions()
    }

    fn fix_feed(&self) -> Result<FixFeed, Problem> {
        self.read_fix_feed()
    }

    fn fix_prices(&self, symbols: Vec<u32>, with_trades: bool) -> Result<FixPrices, Problem> {
        self.read_fix_prices(symbols, with_trades)
    }

    fn fix_rollback(&self) -> Result<Option<FixRollback>, Problem> {
        self.read_rollback()
    }

    fn fix_fills(&self, name: &str, from: &FillsFrom) -> Result<FixFills, Problem> {
        self.read_fills(name, from)
    }

    fn reports(&self, session: &str, from: ReportsFrom) -> Result<ReportPage, Problem> {
        self.read_reports(session, from)
    }

    fn venue_audit(&self, after: Option<u64>, how: Consistency) -> Result<VenueAudit, Problem> {
        self.read_trail(after, how)
    }

    fn snapshots(&self) -> Vec<SnapshotFile> {
        host_metrics::list(&self.start.settings.data_dir).1
    }

    fn configuration(&self) -> Configuration {
        self.show_configuration()
    }

    fn check_configuration(&self, text: Option<&str>) -> ConfigCheck {
        self.validate(text)
    }
}

impl Node for Service {
    fn access(&self) -> Arc<Access> {
        Arc::clone(&self.examiner.loaded().access)
    }

    fn local_user(&self, accepted: BorrowedFd<'_>) -> Option<u32> {
        lock(&self.socket_owners).caller_of(accepted)
    }

    fn report_denial(&self, what: &str) {
        event!(AdminDenied, "{what}");
    }

    fn status(&self) -> Status {
        self.reader.refresh_tables();
        let mut status = self.examine();
        self.describe_host(&mut status.host);
        status
    }

    fn health(&self) -> Status {
        self.examine()
    }

    fn replication(&self) -> Result<Replication, Problem> {
        if self.cluster.replicator.is_none() {
            return Ok(self.examine().replication);
        }
        self.cluster.status()
    }

    fn is_rehearsal(&self) -> bool {
        self.is_rehearsal
    }

    fn history_proof(&self) -> Option<String> {
        let replicator = self.reader.replicator.as_ref().filter(|_| !self.is_rehearsal)?;
        let generation = replicator.history.replacing_generation()?;
        self.reader.has_been_in_use().then_some(peers()?.prove_history(generation))
    }

    fn take_history_proof(&self, proof: &str) {
        if let Some(replicator) = &self.reader.replicator
            && let Some(generation) = peers().and_then(|it| it.proven_history(proof))
        {
            replicator.history.note_proven(generation);
            gavel_io::thread_wakeup::ring();
        }
    }

    fn term_since(&self, seen: u64) -> Result<Option<u64>, Problem> {
        let is_older = |own: u64| own < seen && Term(own).is_of_other_history(Term(seen));
        let mut own = self.examiner.monitor().replication(&self.start).term;
        if is_older(own) {
            // The last sample may be from before this node joined or began its history.
            own = self.examiner.replication().term;
        }
        if is_older(own) {
            let detail = "This node does not hold the newest history that its caller has seen. \
                          If the venue was set up anew, restart the caller.";
            return Err(Problem::new(503, OLDER_HISTORY, detail));
        }
        Ok(Some(own))
    }

    fn matching(&self) -> Option<&dyn MatchingNode> {
        Some(self)
    }

    fn begin(&self, change: &Change, caller: &Caller, dry_run: bool) -> Result<Progress, Problem> {
        if self.examiner.diagnosis.facts().is_stopping {
            return Err(Problem::conflict("stopping", "The node is shutting down."));
        }
        if !dry_run {
            lock(&self.stops).note(change, &self.reader.cached_venue(), caller.received());
        }
        let once = |make: &dyn Fn() -> _| self.writer.once((change, caller.note("")), make);
        let control = |action, scope| once(&|| self.control(action, scope, caller, dry_run));
        let applied = match change {
            Change::StopOrders(scope) => control(OperatorAction::Stop, scope),
            Change::StartOrders(scope) => control(OperatorAction::Start, scope),
            Change::Kill(scope) => control(OperatorAction::Kill, scope),
            Change::Release(scope) => control(OperatorAction::Release, scope),
            Change::MassCancel(scope) => control(OperatorAction::MassCancel, scope),
            Change::SetLimits(of, new) => once(&|| self.set_limits(of, new, caller, dry_run)),
            Change::Disconnect(session) => once(&|| self.disconnect(session, dry_run)),
            Change::SetPhase(of, new) => once(&|| self.set_phase(of, new, caller, dry_run)),
            Change::SetBands(of, new) => once(&|| self.set_bands(of, new, caller, dry_run)),
            Change::Venue(change) => once(&|| self.change_venue(change, caller, dry_run)),
            Change::Bust(trade) => once(&|| self.bust(*trade, caller, dry_run)),
            Change::Money(asked) => self.move_money(asked, caller, dry_run),
            Change::Transfer(_)
            | Change::Promote
            | Change::Maintenance(_)
            | Change::Join(_)
            | Change::Leave(_)
            | Change::SetRole(_)
            | Change::SetAckRule(_)
            | Change::Upgrade
            | Change::Verify(_) => return self.cluster.begin(change, dry_run),
            Change::Move(step) => self.move_symbol(step, caller, dry_run),
            Change::FeedSession => once(&|| self.writer.next_feed_session(dry_run)),
            Change::Snapshot => self.take_snapshot(dry_run),
            Change::Backup => self.back_up(dry_run),
            Change::Reload => {
                let applied = self.check_reload()?;
                if !dry_run {
                    // The main thread does every reload, so that two never overlap.
                    let has_ended = reload_result::trigger();
                    let late = "The keys are not in force yet. See the event `reloaded`.";
                    wait(CHANGE_TIMEOUT, || has_ended().then_some(()))
                        .ok_or_else(|| Problem::unconfirmed(late))?;
                    reload_result::outcome()?;
                }
                Ok(applied)
            }
        };
        if !dry_run {
            self.reader.note_change();
        }
        applied.map(Progress::from)
    }
}
