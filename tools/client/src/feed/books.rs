//! The displayed books of one channel, built from its messages.
//!
//! Invariants: a message that contradicts the books is refused.

use gavel_types::{Name, Price, Product, Qty, Side, TickTable, TradingState, TrdMatchId};
use gavel_wire::feed::{Body, Message, OrderRef, ProductBody, ProductMessage};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// A displayed order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Order {
    /// The stock locate in ITCH, the SecurityID on the wide channel.
    pub instrument: u32,
    pub side: Side,
    pub price: Price,
    pub qty: Qty,
}

/// The orders at one price.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Level {
    pub qty: Qty,
    /// The level's orders in time priority: an order that was added later has a higher reference.
    pub orders: BTreeSet<OrderRef>,
}

/// An instrument and its book.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instrument {
    name: Name<32>,
    pub lot: Qty,
    /// A quantity of 1 is 10^-scale units of the instrument.
    pub qty_scale: u8,
    pub state: TradingState,
    product: Option<Box<Product>>,
    /// The bids and the asks.
    sides: [BTreeMap<Price, Level>; 2],
}

impl Instrument {
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_str()
    }

    /// The contract and the tick table, if there are any. Only the wide channel tells them.
    #[must_use]
    pub fn product(&self) -> Option<&Product> {
        self.product.as_deref()
    }

    #[must_use]
    pub fn level(&self, side: Side, price: Price) -> Option<&Level> {
        self.sides[usize::from(side == Side::Sell)].get(&price)
    }

    /// The levels of a side, the best first.
    pub fn levels(&self, side: Side) -> impl Iterator<Item = (Price, &Level)> {
        let mut levels = self.sides[usize::from(side == Side::Sell)].iter();
        let best = move || if side == Side::Buy { levels.next_back() } else { levels.next() };
        std::iter::from_fn(best).map(|(price, level)| (*price, level))
    }
}

/// A trade that counts in an instrument's volume, until a [`Body::Broken`] names its `id`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trade {
    /// The stock locate in ITCH, the SecurityID on the wide channel.
    pub instrument: u32,
    pub id: TrdMatchId,
    pub price: Price,
    pub qty: Qty,
    /// The incoming order's side; `None` in an auction, or if the resting order was hidden.
    pub aggressor: Option<Side>,
}

/// A message that does not fit the books.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what}: {message:?}")]
pub struct Contradiction {
    pub what: &'static str,
    pub message: Message,
}

/// The books of one channel. Index it by a message's instrument.
#[derive(Clone, Debug, Default)]
pub struct Books {
    instruments: BTreeMap<u32, Instrument>,
    orders: HashMap<OrderRef, Order>,
    /// The levels that the last message took from, and added to.
    touched: [Option<(Side, Price)>; 2],
}

impl std::ops::Index<u32> for Books {
    type Output = Instrument;

    fn index(&self, instrument: u32) -> &Instrument {
        &self.instruments[&instrument]
    }
}

impl Books {
    /// The instrument with this stock locate or SecurityID.
    #[must_use]
    pub fn instrument(&self, instrument: u32) -> Option<&Instrument> {
        self.instruments.get(&instrument)
    }

    /// The instruments that are not delisted, each with its stock locate or SecurityID.
    pub fn listed(&self) -> impl Iterator<Item = (u32, &Instrument)> {
        let all = self.instruments.iter().map(|(key, instrument)| (*key, instrument));
        all.filter(|(_, instrument)| instrument.state != TradingState::Delisted)
    }

    #[must_use]
    pub fn order(&self, order: OrderRef) -> Option<&Order> {
        self.orders.get(&order)
    }

    /// The side and price of each level that the last message has changed.
    pub fn touched(&self) -> impl Iterator<Item = (Side, Price)> {
        self.touched.into_iter().flatten()
    }

    /// Applies a message, and returns the trade that it reports, if any.
    ///
    /// # Errors
    /// [`Contradiction`]: the books can no longer be trusted.
    pub fn apply(&mut self, message: &Message) -> Result<Option<Trade>, Contradiction> {
        self.touched = [None; 2];
        self.change(message).map_err(|what| Contradiction { what, message: *message })
    }

    /// Applies a message about a product. One that does not fit is skipped, as it changes no order.
    pub fn apply_product(&mut self, message: &ProductMessage) {
        self.touched = [None; 2];
        let Ok(instrument) = self.known(message.instrument) else { return };
        let product = instrument.product.get_or_insert_default();
        match message.body {
            ProductBody::Contract { contract, .. } => product.contract = contract,
            ProductBody::Tick(row) => {
                let rows = [product.ticks.rows(), &[row]].concat();
                product.ticks = TickTable::new("", &rows).unwrap_or(product.ticks);
            }
        }
    }

    fn change(&mut self, message: &Message) -> Result<Option<Trade>, &'static str> {
        let instrument = message.instrument;
        let traded = |id, price, qty, aggressor| Trade { instrument, id, price, qty, aggressor };
        match message.body {
            Body::System(_) | Body::SnapshotEnd { .. } => {}
            Body::Instrument { name, lot, qty_scale, .. } => {
                let (state, sides) = match self.instruments.remove(&instrument) {
                    Some(known) => (known.state, known.sides),
                    None => (TradingState::Halted, Default::default()),
                };
                let new = Instrument { name, lot, qty_scale, state, product: None, sides };
                self.instruments.insert(instrument, new);
            }
            Body::State(state) => self.known(instrument)?.state = state,
            Body::Added { order, side, qty, price } => {
                self.add(order, Order { instrument, side, price, qty })?;
            }
            Body::Executed { order, qty, trade } => {
                let Order { price, side, .. } = self.take(instrument, order, Some(qty))?;
                return Ok(Some(traded(trade, price, qty, Some(side.opposite()))));
            }
            Body::Crossed { order, qty, .. } | Body::Reduced { order, qty } => {
                self.take(instrument, order, Some(qty))?;
            }
            Body::Deleted { order } => _ = self.take(instrument, order, None)?,
            Body::Replaced { order, new, qty, price } => {
                let old = self.take(instrument, order, None)?;
                self.add(new, Order { price, qty, ..old })?;
            }
            Body::Hidden { qty, price, trade } | Body::Cross { qty, price, trade, .. } => {
                self.known(instrument)?;
                return Ok((qty > Qty(0)).then(|| traded(trade, price, qty, None)));
            }
            Body::Broken { .. } | Body::Imbalance { .. } => _ = self.known(instrument)?,
        }
        Ok(None)
    }

    fn known(&mut self, instrument: u32) -> Result<&mut Instrument, &'static str> {
        self.instruments.get_mut(&instrument).ok_or("the instrument was not announced")
    }

    fn levels_of(&mut self, order: &Order) -> Result<&mut BTreeMap<Price, Level>, &'static str> {
        Ok(&mut self.known(order.instrument)?.sides[usize::from(order.side == Side::Sell)])
    }

    fn add(&mut self, reference: OrderRef, order: Order) -> Result<(), &'static str> {
        if order.qty == Qty(0) || self.orders.contains_key(&reference) {
            return Err("the order is empty, or its reference is in use");
        }
        let level = self.levels_of(&order)?.entry(order.price).or_default();
        level.qty.0 = level.qty.0.checked_add(order.qty.0).ok_or("the level is too large")?;
        level.orders.insert(reference);
        self.orders.insert(reference, order);
        self.touched[1] = Some((order.side, order.price));
        Ok(())
    }

    /// Reduces an order by `qty`, or removes it if that is `None`. Returns the order as it was.
    fn take(
        &mut self,
        instrument: u32,
        reference: OrderRef,
        qty: Option<Qty>,
    ) -> Result<Order, &'static str> {
        let order = self.orders.get_mut(&reference).filter(|it| it.instrument == instrument);
        let order = order.ok_or("the order is unknown")?;
        let before = *order;
        let qty = qty.unwrap_or(order.qty);
        order.qty.0 = order.qty.0.checked_sub(qty.0).ok_or("the order displays less")?;
        let levels = self.levels_of(&before)?;
        let level = levels.get_mut(&before.price).expect("an order is at its level");
        level.qty.0 -= qty.0;
        if qty == before.qty {
            level.orders.remove(&reference);
            if level.orders.is_empty() {
                levels.remove(&before.price);
            }
            self.orders.remove(&reference);
        }
        self.touched[0] = Some((before.side, before.price));
        Ok(before)
    }
}
