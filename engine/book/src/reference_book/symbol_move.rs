//! Moving a symbol between clusters, in the naive book.
//!
//! Not here: exporting, and checks of rows that no export can contain.
//! Source: RULES.md, "Moves".

use super::ended_orders::Remembered;
use super::order::{Order, some_price};
use super::price_level_capacity::Ladder;
use super::risk::Party;
use super::symbols::{Bands, Symbol};
use super::volatility_auction::Guards;
use super::{ReferenceBook, ensure};
use crate::Holder;
use crate::admin::symbol_move::rows::{
    DefinitionRow, HistoryRow, MarketRow, OrderProtection, OrderRow, PositionRow, SessionRow,
};
use crate::instrument::move_state::MoveState;
use crate::tables::auction_order_placement::Call;
use crate::tables::orders::flag;
use alloc::vec::Vec;
use gavel_contract::{MoveRefusal as No, MoveRow};
use gavel_types::{
    CancelReason, DefineSymbol, Feature, MoveStep, Nanos, OrdStatus, OrdType, OrderId, Price,
    Ranges, Side, SymbolId, TimeInForce, TradingPhase, exec_inst,
};
use zerocopy::TryFromBytes;

impl ReferenceBook {
    /// "No order of a frozen or staged symbol expires."
    pub(super) fn expiry(&self, order: &Order) -> Option<Nanos> {
        let is_own = |symbol: &Symbol| symbol.move_state == MoveState::Own;
        order.expire_time.filter(|_| {
            self.put_off(order.symbol).is_none()
                && self.symbols.get(&order.symbol).is_none_or(is_own)
        })
    }

    /// False for a staged symbol, whose orders no mass cancel ends. A cancel in a frozen symbol
    /// outdates its copy.
    pub(super) fn admit_mass_cancel(&mut self, id: SymbolId) -> bool {
        if self.quarantine(id) == gavel_types::Quarantine::Frozen {
            return false;
        }
        let symbol = self.symbol_mut(id);
        match symbol.move_state {
            MoveState::Staged => return false,
            MoveState::Frozen => symbol.move_state = MoveState::Changed,
            MoveState::Own | MoveState::Changed => {}
        }
        true
    }

    pub(super) fn move_step(&mut self, row: &MoveRow) -> Result<(), No> {
        let id = row.symbol;
        ensure(!self.is_funded(id), No::Funded)?;
        let gives_up = [MoveStep::Thaw, MoveStep::Discard].contains(&row.step);
        ensure(gives_up || !self.has_halt_cause(id), No::Killed)?;
        if row.step == MoveStep::Definition {
            let terms = self.defined_terms(&definition(id, &read(row)?));
            ensure(self.has(Feature::Products) || !terms.is_signed(), No::Damaged)?;
            let has_room = self.has_places(1);
            ensure(
                terms.are_correct(self.plan.orders_max),
                No::NoRoom("qty_max times book.orders_max"),
            )?;
            ensure(has_room || self.symbols.contains_key(&id), No::NoRoom("book.symbols_max"))?;
            let backlog = self.backlog(id);
            let has_changes = backlog.leaving.is_some() || !backlog.waiting.is_empty();
            ensure(self.live.iter().all(|o| o.symbol != id) && !has_changes, No::OrdersLive)?;
            self.set_terms(id, &terms);
        }
        let symbol = *self.symbols.get(&id).ok_or(No::UnknownSymbol)?;
        if matches!(row.step, MoveStep::Freeze | MoveStep::Seal | MoveStep::Release) {
            ensure(!self.killed && !symbol.killed, No::Killed)?;
        }
        let is_outdated =
            |book: &Self| book.orders_of(id).iter().any(|order| book.is_condemned(order));
        match row.step {
            MoveStep::Freeze => {
                self.work.stop = None;
                self.work_on(id);
                self.end_quotes_in(id);
                self.symbol_mut(id).move_state = MoveState::Frozen;
            }
            MoveStep::Release if symbol.move_state != MoveState::Frozen || is_outdated(self) => {
                return Err(No::Changed);
            }
            MoveStep::Release | MoveStep::Discard => self.delete(id, MoveState::Own),
            MoveStep::Definition => self.delete(id, MoveState::Staged),
            MoveStep::Thaw | MoveStep::Open => {
                let was_overdue = self.is_overdue();
                self.symbol_mut(id).move_state = MoveState::Own;
                if row.step == MoveStep::Open {
                    self.backlog_mut(id).cleaned = self.work.serial;
                }
                for order in self.orders_of(id).iter().filter(|_| row.step == MoveStep::Open) {
                    self.restated(order);
                    let is_tripped = order.is_protected && self.is_tripped(order.account);
                    if self.is_under_switch(order) || is_tripped {
                        self.live.retain(|o| o.id != order.id);
                        self.canceled(order, CancelReason::Killed, order.cl_ord_id);
                    }
                }
                self.schedule_out_of_band(id);
                if !was_overdue {
                    self.expire();
                }
            }
            _ => self.import(row)?,
        }
        Ok(())
    }

    /// The orders of a symbol's four ladders, in the order in which Day orders expire.
    pub(super) fn orders_of(&self, symbol: SymbolId) -> Vec<Order> {
        let sides = [Side::Buy, Side::Sell];
        let ladders =
            [sides.map(|it| self.resting(symbol, it)), sides.map(|it| self.waiting(symbol, it))];
        ladders.iter().flatten().flatten().map(|&at| self.live[at].clone()).collect()
    }

    fn delete(&mut self, id: SymbolId, move_state: MoveState) {
        self.orders_of(id).iter().for_each(|order| self.free(order.id));
        self.live.retain(|order| order.symbol != id);
        self.positions
            .iter_mut()
            .filter(|(key, _)| matches!(key.0, Holder::Account(_)) && key.1 == id)
            .for_each(|(_, net)| *net = 0);
        self.past.values_mut().for_each(|memory| memory.rows.retain(|row| row.symbol != id));
        let symbol = self.symbol_mut(id);
        symbol.phase = TradingPhase::Closed;
        symbol.move_state = move_state;
        symbol.drop_call();
    }

    fn parties_of(&self, order: &Order) -> [Option<&Party>; 2] {
        [self.sessions.get(&order.session), self.accounts.get(&order.account)]
    }

    fn is_under_switch(&self, order: &Order) -> bool {
        let of_party = self.parties_of(order).iter().flatten().any(|party| party.killed);
        let of_firm = self
            .firms
            .get(&self.firm(order.account))
            .is_some_and(|firm| firm.killed || firm.is_killed_by_firm);
        of_party || of_firm || self.killed || self.symbol(order.symbol).killed
    }

    fn import(&mut self, row: &MoveRow) -> Result<(), No> {
        let staged = |name| {
            let at = self.named(row.owner, OrderId(0), name);
            at.filter(|&at| self.live[at].symbol == row.symbol).ok_or(No::Damaged)
        };
        match row.step {
            MoveStep::Market => {
                let market @ MarketRow { low, high, dynamic, action, .. } = read(row)?;
                ensure(self.orders_of(row.symbol).is_empty(), No::Damaged)?;
                let guards = if self.has(Feature::VolatilityAuctions) {
                    read_guards(&market.guards)?
                } else {
                    Guards::default()
                };
                let symbol = self.symbol_mut(row.symbol);
                symbol.guards = guards;
                symbol.reference = some_price(market.reference);
                symbol.last = some_price(market.last);
                symbol.phase = market.phase;
                symbol.bands = Bands { low, high, dynamic: dynamic.0, action };
                let matches = self.matches.max(market.trd_match);
                self.execs = market.exec.max(self.execs + 2 * (matches - self.matches));
                self.matches = matches;
            }
            MoveStep::Session => {
                self.past.entry(row.owner).or_default().has_forgotten |=
                    read::<SessionRow>(row)?.has_forgotten;
            }
            MoveStep::Position => {
                let PositionRow { account, net } = read(row)?;
                ensure(self.accounts.contains_key(&account), No::AccountLimits(account.0))?;
                self.begin_position(account, row.symbol, self.matches);
                let position = self.positions.get_mut(&(Holder::Account(account), row.symbol));
                *position.ok_or(No::NoRoom("book.positions_max"))? = i128::from_le_bytes(net);
            }
            MoveStep::Order => self.import_order(row, &read(row)?)?,
            MoveStep::Queue => {
                let at = staged(read(row)?)?;
                self.live[at..].rotate_left(1);
            }
            MoveStep::History => {
                let HistoryRow { order, live_as } = read(row)?;
                let end = OrdStatus::from_code(order.status);
                let remembered = Remembered {
                    id: if end.is_some() { order.order_id } else { self.live[staged(live_as)?].id },
                    name: order.cl_ord_id,
                    price: order.price,
                    qty: order.qty.0,
                    cum: order.cum_qty.0,
                    symbol: order.symbol,
                    side: Side::from_code(order.side).ok_or(No::Damaged)?,
                    end,
                };
                self.remember_row(row.owner, remembered);
            }
            _ => {}
        }
        Ok(())
    }

    fn import_order(&mut self, head: &MoveRow, row: &OrderRow) -> Result<(), No> {
        // A row arrives in two halves; it is inconsistent if one was lost or repeated.
        ensure(is_live_order(row), No::Damaged)?;
        let price = some_price(row.price);
        let stop_px = some_price(row.stop_px);
        let mut order = Order {
            id: OrderId(0),
            session: head.owner,
            account: row.account,
            entered: self.entries + 1,
            entered_at: Nanos(u64::from(row.entered) << 30).min(self.now),
            cl_ord_id: row.cl_ord_id,
            symbol: head.symbol,
            side: row.side,
            ord_type: match (price, stop_px) {
                (None, None) => OrdType::Market,
                (_, None) => OrdType::Limit,
                (None, _) => OrdType::Stop,
                _ => OrdType::StopLimit,
            },
            price,
            stop_px,
            qty: row.qty.0,
            cum: row.qty.0 - row.leaves.0 - row.hidden.0,
            traded_at: None,
            displayed: row.leaves.0,
            hidden: row.hidden.0,
            min_qty: 0,
            display_qty: row.display.0,
            time_in_force: row.time_in_force,
            expire_time: Some(row.expire_time).filter(|time| time.0 != 0),
            exec_inst: match row.instruction {
                flag::POST_ONLY => exec_inst::POST_ONLY,
                flag::SLIDES => exec_inst::POST_ONLY_SLIDE,
                flag::ALL_OR_NONE => exec_inst::ALL_OR_NONE,
                _ if row.call == Call::Opening => exec_inst::AT_OPEN,
                _ if matches!(row.call, Call::Closing | Call::Dormant) => exec_inst::AT_CLOSE,
                _ => 0,
            },
            is_protected: row.is_protected(),
            quote_options: None,
            call: row.call,
            stp: row.stp,
            stp_id: row.smp_id,
            budget: 0,
            deferral: None,
            stake: None,
            amount_left: None,
        };
        ensure(!self.is_under_switch(&order), No::Killed)?;
        let limited =
            self.parties_of(&order).map(|it| it.is_some_and(|it| it.limits != Default::default()));
        ensure(limited[0] || !row.has_limits[0], No::SessionLimits)?;
        ensure(limited[1] || !row.has_limits[1], No::AccountLimits(row.account.0))?;
        if order.is_protected {
            ensure(self.has(Feature::Quotes), No::Damaged)?;
            ensure(!self.is_tripped(row.account), No::Killed)?;
            let lacks_limits = row.protection == OrderProtection::WithLimits
                && self.protection_of(row.account).limits.window_ms == 0;
            ensure(!lacks_limits, No::AccountLimits(row.account.0))?;
        }
        let namesake = self.named(head.owner, OrderId(0), row.cl_ord_id);
        ensure(namesake.is_none_or(|at| self.live[at].symbol != head.symbol), No::Damaged)?;
        ensure(namesake.is_none(), No::DuplicateOrder)?;
        let slot = *self.free_slots.last().ok_or(No::NoRoom("book.orders_max"))?;
        let (ladder, at) = Ladder::wanted_by(&order).ok_or(No::Damaged)?;
        ensure(self.has_room(ladder, at, None), No::NoRoom("book.levels_max or book.pages_max"))?;
        self.free_slots.pop();
        order.id = OrderId(u64::from(self.generations[slot as usize]) << 32 | u64::from(slot));
        self.entries += 1;
        self.execs += 1;
        self.live.push(order);
        Ok(())
    }
}

fn read<T: TryFromBytes>(row: &MoveRow) -> Result<T, No> {
    take(&mut row.bytes.as_slice())
}

/// Takes a value from the front of `bytes`.
fn take<T: TryFromBytes>(bytes: &mut &[u8]) -> Result<T, No> {
    let (value, rest) = T::try_read_from_prefix(bytes).map_err(|_| No::Damaged)?;
    *bytes = rest;
    Ok(value)
}

fn read_guards(mut bytes: &[u8]) -> Result<Guards, No> {
    let ranges: Ranges = take(&mut bytes)?;
    let anchor: Price = take(&mut bytes)?;
    let call_ends: Nanos = take(&mut bytes)?;
    let call_closes: bool = take(&mut bytes)?;
    let has_anchor: bool = take(&mut bytes)?;
    let auction_rules = take(&mut bytes)?;
    let anchor = has_anchor.then_some(anchor);
    Ok(Guards { ranges, anchor, call_ends, call_closes, auction_rules, ..Guards::default() })
}

fn definition(symbol: SymbolId, row: &DefinitionRow) -> DefineSymbol {
    DefineSymbol {
        request_id: 0,
        tick: row.tick,
        price_min: row.price_min,
        price_max: row.price_max,
        lot: row.lot,
        qty_max: row.qty_max,
        protection: row.protection,
        symbol,
        qty_scale: row.qty_scale,
        stp: row.stp,
        reserved: [0; 2],
    }
}

/// True if a live order can have these fields.
fn is_live_order(row: &OrderRow) -> bool {
    let is_stop = row.stop_px != Price::NULL;
    let is_iceberg = row.display.0 > 0;
    let is_all_or_none = row.instruction == flag::ALL_OR_NONE;
    let must_be_unfilled = is_stop || is_all_or_none || row.call == Call::Dormant;
    let faults = [
        row.leaves.0 == 0,
        u128::from(row.leaves.0) + u128::from(row.hidden.0) > u128::from(row.qty.0),
        must_be_unfilled && row.leaves != row.qty,
        row.hidden.0 > 0 && row.leaves > row.display,
        is_iceberg && (is_all_or_none || row.price == Price::NULL),
        ![0, flag::POST_ONLY, flag::SLIDES, flag::ALL_OR_NONE].contains(&row.instruction),
        is_stop && row.instruction != 0,
        !is_stop && row.price == Price::NULL && row.call == Call::None,
        !is_stop && [TimeInForce::Ioc, TimeInForce::Fok].contains(&row.time_in_force),
        (row.time_in_force == TimeInForce::Gtd) == (row.expire_time.0 == 0),
    ];
    !faults.contains(&true)
}
