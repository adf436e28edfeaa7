//! The steps of a symbol's move, as requests of the admin API.
//!
//! Invariants: an answer shows committed state only, whatever the acknowledgement rule; no step is
//! logged until the log's matching rules support moves, which implies that every member does.
//! Limits: [`PAGE_COMMANDS`]; one export is kept until its last page is read or another begins.
//! Not here: the order of steps across two clusters (`gavel directory symbols move`).

use crate::admin::service::Service;
use crate::observe::api_conversions::old_rules;
use crate::observe::executor_queries::Query;
use crate::observe::symbol_move_export::Pages;
use crate::poll_with_deadline::wait_briefly;
use base64::prelude::{BASE64_STANDARD, Engine};
use gavel_admin::Caller;
use gavel_api::model::{Applied, Consistency, MoveAction, MoveStatus, SymbolCopy, SymbolMove};
use gavel_api::{Problem, lock};
use gavel_contract::{Clock, MoveRefusal};
use gavel_session::symbol_move::{MoveReceipt, commands_of};
use gavel_types::{Command, MoveCommand, MoveStep, SymbolId};
use gavel_venue::{Owners, snake_case};
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use zerocopy::{IntoBytes, TryFromBytes};

/// Commands per export page: about 1 MB of JSON. Other changes, such as a kill switch, wait for one
/// page at most.
const PAGE_COMMANDS: usize = 8_192;

impl Service {
    pub(in crate::admin) fn move_symbol(
        &self,
        asked: &SymbolMove,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        // Trusting the last sample is safe if it says primary: a deposed primary commits nothing.
        if !self.reader.is_primary() {
            self.writer.require_primary()?;
        }
        // A move that is under way can end under any rules.
        if matches!(asked.step, MoveAction::Freeze | MoveAction::Import) {
            self.writer.require_supported_rules()?;
        }
        let symbol = SymbolId(asked.symbol);
        let mut changed = false;
        let (mut status, last) = self.move_status(symbol, Consistency::Linearizable)?;
        let name = self.reader.cached_venue().label(symbol);
        let one =
            |step| vec![MoveCommand::new(symbol, asked.number, step, asked.timeout_ms.into())];
        let commands = match asked.step {
            MoveAction::Freeze => one(MoveStep::Freeze),
            MoveAction::Release => one(MoveStep::Release),
            MoveAction::Open => one(MoveStep::Open),
            MoveAction::Thaw => one(MoveStep::Thaw),
            MoveAction::Discard => one(MoveStep::Discard),
            MoveAction::Import => {
                let commands = self.check_copy(asked)?;
                self.take_entry(asked, caller, dry_run)?;
                commands
            }
            MoveAction::Export => Vec::new(),
        };
        if dry_run && asked.step == MoveAction::Freeze {
            let found = self.reader.executed(Query::Symbol(symbol), Consistency::Stale)?.symbol;
            if found.is_some_and(|(it, _)| it.product.contract.funding.is_funded()) {
                return Err(refusal(MoveRefusal::Funded, &commands[0], &name));
            }
        } else if !dry_run && asked.step == MoveAction::Export {
            self.export_page(asked, &mut status)?;
        } else if !dry_run {
            let receipt;
            (status, receipt) = self.log_steps(symbol, &commands, &last)?;
            changed = match receipt.refused {
                None => true,
                Some((_, MoveRefusal::OutOfTurn)) => false,
                Some((at, why)) => return Err(refusal(why, &commands[at], &name)),
            };
        }
        status.name = self.reader.cached_venue().name(symbol).map(String::from);
        let summary = format!("Instrument {name} is {} (move {}).", status.state, status.number);
        Ok(Applied { symbol_move: Some(status), ..Applied::new(changed, summary) })
    }

    /// Cancels a move whose freeze has timed out. A Thaw that comes too late changes nothing.
    pub(in crate::admin) fn thaw_overdue(&self, utc: gavel_types::Nanos) {
        let Some((due, thaw)) = self.examiner.monitor().readers.executor.last.counts.next_thaw
        else {
            return;
        };
        if due <= utc
            && self.reader.is_primary()
            && let Ok(mut ring) = self.writer.commands.try_lock()
            && ring.has_room()
        {
            ring.push(Command::move_symbol(&thaw));
        }
    }

    fn move_status(
        &self,
        symbol: SymbolId,
        how: Consistency,
    ) -> Result<(MoveStatus, MoveReceipt), Problem> {
        let found = self.reader.executed(Query::Move(symbol), how)?.symbol_move;
        let ((state, number), receipt) = found.ok_or_else(old_rules)?;
        Ok((MoveStatus { state: snake_case(&state), number, ..MoveStatus::default() }, receipt))
    }

    /// Logs the commands, and waits until all are applied and committed.
    fn log_steps(
        &self,
        symbol: SymbolId,
        commands: &[MoveCommand],
        last: &MoveReceipt,
    ) -> Result<(MoveStatus, MoveReceipt), Problem> {
        let unconfirmed =
            || Problem::unconfirmed("The step is not committed. It may still take effect.");
        let mut ring = lock(&self.writer.commands);
        // A clock-based id distinguishes this request from earlier ones that timed out and may
        // still be applied.
        let request_id = (self.clock.now().utc.0 / 1_000) as u32;
        let request_id = request_id ^ u32::from(request_id == last.request_id);
        for command in commands {
            wait_briefly(|| ring.has_room().then_some(())).ok_or_else(unconfirmed)?;
            ring.push(Command::move_symbol(&MoveCommand { request_id, ..*command }));
        }
        let applied = |how| {
            let found = self.move_status(symbol, how).ok();
            found.filter(|(_, it)| (it.request_id, it.steps) == (request_id, commands.len()))
        };
        wait_briefly(|| applied(Consistency::Stale))
            .and_then(|_| applied(Consistency::Linearizable))
            .ok_or_else(unconfirmed)
    }

    fn export_page(&self, asked: &SymbolMove, status: &mut MoveStatus) -> Result<(), Problem> {
        let (of, mut kept) = ((SymbolId(asked.symbol), asked.number), lock(&self.export));
        let pages =
            kept.take().filter(|pages| pages.of == of).map_or_else(|| self.export_all(of), Ok)?;
        let mut rest = pages.commands.chunks(PAGE_COMMANDS).skip(asked.page as usize);
        let page = rest
            .next()
            .ok_or_else(|| Problem::conflict("changed", "The copy has no such page."))?;
        let commands = BASE64_STANDARD.encode(page.as_bytes());
        status.copy = Some(SymbolCopy { settings: pages.settings.clone(), commands });
        status.orders = Some(pages.orders);
        *kept = rest.next().is_some().then_some(pages);
        Ok(())
    }

    fn export_all(&self, (symbol, number): (SymbolId, u32)) -> Result<Pages, Problem> {
        self.check_firm_positions(symbol)?;
        let own = self.reader.executed(Query::Export(symbol, number), Consistency::Stale)?.number;
        let mut rows = Vec::new();
        let outcome = loop {
            let next = wait_briefly(|| {
                let queries = &mut *lock(&self.reader.queries);
                queries.doorbell.ring();
                queries.exported.pop()
            });
            match next.ok_or_else(|| Problem::unconfirmed("The executor does not answer."))? {
                (query, _) if query != own => {}
                (_, ControlFlow::Continue(row)) => rows.push(row),
                (_, ControlFlow::Break(outcome)) => break outcome,
            }
        };
        let freeze = MoveCommand::new(symbol, number, MoveStep::Freeze, 0);
        outcome.map_err(|why| refusal(why, &freeze, &self.reader.cached_venue().label(symbol)))?;
        let keys: BTreeSet<u64> = rows.iter().filter_map(|row| row.key_id).collect();
        let commands = commands_of(rows, number);
        let owners = Owners::of(&commands);
        let mut settings = self.terms_of_move(symbol, &commands, &owners)?;
        settings.extend(self.settings_of_move(symbol, &keys, &owners));
        let orders = commands.iter().filter(|it| it.step == MoveStep::Order).count() as u64;
        Ok(Pages { of: (symbol, number), settings, commands, orders })
    }

    fn check_copy(&self, asked: &SymbolMove) -> Result<Vec<MoveCommand>, Problem> {
        let invalid = || Problem::invalid("copy must be a page that export gave for this move.");
        let copy = asked.copy.as_ref().ok_or_else(invalid)?;
        let symbol = SymbolId(asked.symbol);
        self.compare_settings(symbol, copy)?;
        let read = |bytes| {
            let command = MoveCommand::try_read_from_bytes(bytes).ok()?;
            let is_copy = command.step.is_row() || command.step == MoveStep::Seal;
            (is_copy && (command.symbol, command.number) == (symbol, asked.number))
                .then_some(command)
        };
        let bytes = BASE64_STANDARD.decode(&copy.commands).map_err(|_| invalid())?;
        let commands: Option<Vec<_>> = bytes.chunks(size_of::<MoveCommand>()).map(read).collect();
        let commands =
            commands.filter(|all| (1..=PAGE_COMMANDS).contains(&all.len())).ok_or_else(invalid)?;
        let is_sent = |name: &str| copy.settings.contains_key(name);
        Owners::of(&commands).check(&self.reader.cached_venue(), is_sent)?;
        Ok(commands)
    }
}

fn refusal(why: MoveRefusal, command: &MoveCommand, symbol: &str) -> Problem {
    use MoveRefusal as No;
    let session = command.session;
    let unlimited = "has risk limits at the source and none at the target. Set them there.";
    let uncounted = "has risk limits, limits on its quotes or a counted position at the source, \
        and none at the target. Set its limits there, or else any position with \
        `gavel venue set-position`.";
    let (code, detail) = match why {
        No::Unsupported => return old_rules(),
        No::OutOfTurn => ("changed", "The freeze has ended.".into()),
        No::Changed => ("changed", "A mass cancel or the trading hours changed the book.".into()),
        No::Damaged => ("changed", "The copy is incomplete or invalid.".into()),
        No::UnknownSymbol => ("unknown_symbol", format!("Instrument {symbol} is not traded here.")),
        No::OrdersLive => ("orders_live", format!("Instrument {symbol} has live orders here too.")),
        No::Killed => {
            ("killed", "A kill switch or a trip covers the instrument or one of its orders.".into())
        }
        No::NoRoom(limit) => ("no_room", format!("There is no room within {limit}.")),
        No::SessionTaken => {
            ("session_taken", format!("Session {session} has another key here, or is finished."))
        }
        No::DuplicateOrder => {
            let name = command.value();
            ("duplicate_order", format!("Session {session} has another order {name} here."))
        }
        No::AccountLimits(account) => ("no_limits", format!("Account {account} {uncounted}")),
        No::Funded => (
            "funded",
            "A funded instrument does not move to another cluster: its balances are in this one's \
             log. List it there, and withdraw and deposit the funds."
                .into(),
        ),
        No::SessionLimits => ("no_limits", format!("Session {session} {unlimited}")),
    };
    Problem::conflict(code, detail)
}
